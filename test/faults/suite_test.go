// Package faults_test injects every kind of fault into a cluster of one control plane and two
// workers, and checks that each fault takes effect and is undone.
package faults_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestFaults(t *testing.T) { harness.RunSuite(t, "kluster: fault injection") }

var c = harness.Shared("faults", "--control-planes", "1", "--workers", "2")

var engine = harness.SpecEngine

// late is the maximum delay in undoing an expired fault on a busy host.
const late = 20 * time.Second

func controlPlane() string { return c.Name + "-control-plane-1" }

func worker(i int) string { return fmt.Sprintf("%s-worker-%d", c.Name, i) }

func loadBalancer() string { return c.Name + "-lb" }

// active is a fault in kluster's JSON output.
type active struct {
	ID, Kind, Undo                string
	Nodes, TargetPods, Unaffected []string
	Since, Until                  time.Time
}

// begin injects a fault and returns once it is in effect. The fault is cleared after the spec.
func begin(ctx context.Context, args ...string) active {
	GinkgoHelper()
	var all []active
	c.Must(ctx, append(append([]string{"fault"}, args...), "--cluster", c.Name, "--detach", "-o", "json")...).Decode(&all)
	Expect(all).To(HaveLen(1))
	DeferCleanup(clearAll)
	return all[0]
}

func clearAll(ctx context.Context) { c.Must(ctx, "fault", "clear", "--all", "--cluster", c.Name) }

// list returns the cluster's active faults.
func list(ctx context.Context) []active {
	GinkgoHelper()
	var all []active
	c.Must(ctx, "fault", "list", "--cluster", c.Name, "-o", "json").Decode(&all)
	return all
}

// state returns a node's state as reported by kluster. Like any kluster command, this undoes
// overdue faults.
func state(ctx context.Context, node string) string {
	GinkgoHelper()
	var all []harness.Machine
	c.Must(ctx, "get", "nodes", "--cluster", c.Name, "-o", "json").Decode(&all)
	for _, m := range all {
		if m.Name == node {
			return m.State
		}
	}
	return "gone"
}

// engineState returns a container's state as reported by the engine, without undoing any fault.
func engineState(ctx context.Context, name string) (string, error) {
	e, err := harness.NewEngine(ctx)
	if err != nil {
		return "", err
	}
	found, err := e.API.ContainerInspect(ctx, name)
	if err != nil {
		return "", err
	}
	return found.State.Status, nil
}

// answers reports whether one node can reach the kubelet of another.
func answers(ctx context.Context, from, to string) (bool, error) {
	r := c.Exec(ctx, from, "curl", "-sk", "--noproxy", "*", "-o", "/dev/null", "-m", "2", "https://"+at(address(to), 10250)+"/healthz")
	switch r.Code {
	case 0:
		return true, nil
	case 7, 28: // the connection failed or timed out
		return false, nil
	}
	return false, fmt.Errorf("asking %s from %s: %s", to, from, r)
}

// askAPI checks the API server's readiness through the load balancer.
func askAPI(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	return c.Client.CoreV1().RESTClient().Get().AbsPath("/readyz").Do(ctx).Error()
}

// at joins an IPv4 or IPv6 address and a port.
func at(address string, port int) string { return net.JoinHostPort(address, strconv.Itoa(port)) }

// address returns a node's static IP address.
func address(node string) string {
	for _, m := range c.Summary.Nodes {
		if m.Name == node {
			return m.Addresses[0]
		}
	}
	return ""
}

// guards returns the PIDs of this suite's guard processes, which undo faults when they expire.
func guards() []int {
	GinkgoHelper()
	entries, err := filepath.Glob("/proc/[0-9]*")
	Expect(err).NotTo(HaveOccurred())
	var pids []int
	for _, dir := range entries {
		args, _ := os.ReadFile(dir + "/cmdline") // the process may have exited
		env, _ := os.ReadFile(dir + "/environ")
		if !bytes.Contains(args, []byte("\x00fault\x00guard\x00")) || !bytes.Contains(env, []byte("KUBECONFIG="+c.Kubeconfig+"\x00")) {
			continue
		}
		pid, err := strconv.Atoi(filepath.Base(dir))
		Expect(err).NotTo(HaveOccurred())
		pids = append(pids, pid)
	}
	return pids
}

func killGuards() {
	GinkgoHelper()
	Expect(guards()).NotTo(BeEmpty())
	for _, pid := range guards() {
		Expect(syscall.Kill(pid, syscall.SIGKILL)).To(Succeed())
	}
	Eventually(guards).WithTimeout(10 * time.Second).Should(BeEmpty())
}

// records returns the containers in which kluster records a cluster's faults.
func records(ctx context.Context, cluster string) []string {
	GinkgoHelper()
	e, err := harness.NewEngine(ctx)
	Expect(err).NotTo(HaveOccurred())
	all, err := e.Containers(ctx, cluster)
	Expect(err).NotTo(HaveOccurred())
	var names []string
	for _, found := range all {
		if found.Labels["io.kluster.role"] == "fault" {
			names = append(names, found.Name)
		}
	}
	return names
}

// nothingLeft checks that no fault, fault record or guard process remains.
func nothingLeft(ctx context.Context) {
	GinkgoHelper()
	Expect(list(ctx)).To(BeEmpty())
	Expect(records(ctx, c.Name)).To(BeEmpty())
	Eventually(guards).WithTimeout(10*time.Second).Should(BeEmpty(), "guard processes should exit after the undo")
}

// report prints a measurement and adds it to the Ginkgo report.
func report(what string, d time.Duration) {
	AddReportEntry(what, d.Round(10*time.Millisecond).String())
	fmt.Fprintf(GinkgoWriter, "%s: %s\n", what, d.Round(10*time.Millisecond))
}
