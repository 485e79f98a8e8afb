// Package runtimes_test creates a cluster for each container runtime, and one that mixes them, and
// runs common workloads and commands on each.
package runtimes_test

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestRuntimes(t *testing.T) { harness.RunSuite(t, "kluster: container runtimes") }

func init() { harness.GatherOnFailure() }

// createLimit is the timeout for creating a cluster, including building its node image.
var createLimit = NodeTimeout(harness.CreateTimeout + 30*time.Minute)

// ofVerdicts puts specs into the suite "verdicts", because this package is too long for one shard.
var ofVerdicts = Label("verdict")

// reach is the timeout for a change to take effect on all nodes.
const reach = time.Minute

// cases lists the clusters to test, with the names that the specs use for them.
var cases = []struct {
	name string
	args []string
	file string // a config file to use instead of args
	// runtimes lists each node's runtime, ordered by node name.
	runtimes []string
}{
	{"containerd", []string{"--nodes", "3", "--runtime", "containerd"}, "", []string{"containerd", "containerd", "containerd"}},
	{"containerd with crun", []string{"--nodes", "1", "--runtime", "containerd", "--oci-runtime", "crun"}, "", []string{"containerd"}},
	{"cri-dockerd", []string{"--nodes", "3", "--runtime", "cri-dockerd"}, "", []string{"cri-dockerd", "cri-dockerd", "cri-dockerd"}},
	{"cri-dockerd with crun", []string{"--nodes", "1", "--runtime", "cri-dockerd", "--oci-runtime", "crun"}, "", []string{"cri-dockerd"}},
	{"CRI-O", []string{"--nodes", "3", "--runtime", "cri-o"}, "", []string{"cri-o", "cri-o", "cri-o"}},
	{"CRI-O with crun", []string{"--nodes", "1", "--runtime", "cri-o", "--oci-runtime", "crun"}, "", []string{"cri-o"}},
	{"all runtimes", nil, mixed, []string{"containerd", "cri-dockerd", "cri-o"}},
}

// mixed is the config of a cluster with one node per runtime.
const mixed = `apiVersion: kluster.dev/v1alpha1
kind: Cluster
nodes:
- {role: control-plane, runtime: containerd, taints: []}
- {role: worker, runtime: cri-dockerd}
- {role: worker, runtime: cri-o, ociRuntime: crun}
`

// made is a cluster under test.
type made struct {
	*harness.Cluster
	kubectlPath string
	ns          string
	agnhost     string
	busybox     string
}

// create creates a cluster that is deleted when the Ordered container ends.
func create(ctx SpecContext, file string, args ...string) *made {
	GinkgoHelper()
	k, name := harness.New(), harness.Name("runtime")
	if file != "" {
		args = append(args, harness.Config(file)...)
	}
	DeferCleanup(k.Delete, name)
	m := &made{Cluster: k.Create(ctx, name, args...), kubectlPath: filepath.Join(filepath.Dir(k.Kubeconfig), "kubectl")}
	k.Must(ctx, "kubectl", "--cluster", name, "--save", m.kubectlPath)
	m.ns, m.agnhost, m.busybox = m.Namespace(ctx), m.Image(ctx, "agnhost"), m.Image(ctx, "busybox")
	return m
}

// kubectl runs the cluster's own kubectl in the specs' namespace.
func (m *made) kubectl(ctx context.Context, stdin string, args ...string) harness.Result {
	user := &harness.Kluster{Bin: m.kubectlPath, Kubeconfig: m.Kubeconfig}
	return user.RunIn(ctx, strings.NewReader(stdin), append([]string{"--namespace", m.ns}, args...)...)
}

// on returns the container runtime that a node reports.
func on(n corev1.Node) cri.Runtime {
	GinkgoHelper()
	runtime, ok := cri.Reported(n.Status.NodeInfo.ContainerRuntimeVersion)
	Expect(ok).To(BeTrue(), "no runtime reports %s", n.Status.NodeInfo.ContainerRuntimeVersion)
	return runtime.Runtime
}

// eachNode calls a function for every node, and logs the node's name and runtime as a Ginkgo step.
func (m *made) eachNode(ctx context.Context, do func(n corev1.Node)) {
	GinkgoHelper()
	for _, n := range m.Nodes(ctx) {
		By(n.Name + " with " + on(n).Name)
		do(n)
	}
}
