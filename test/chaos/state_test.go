package chaos_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// pod is a pod with the restart count of its containers.
type pod struct {
	name, node string // NAMESPACE/NAME
	uid        string
	restarts   int32
}

// podsOf returns a cluster's pods by name.
func podsOf(ctx context.Context, in *harness.Cluster) map[string]pod {
	GinkgoHelper()
	list, err := in.Client.CoreV1().Pods("").List(ctx, metav1.ListOptions{})
	Expect(err).NotTo(HaveOccurred())
	all := map[string]pod{}
	for _, p := range list.Items {
		found := pod{name: p.Namespace + "/" + p.Name, node: p.Spec.NodeName, uid: string(p.UID)}
		for _, s := range p.Status.ContainerStatuses {
			found.restarts += s.RestartCount
		}
		all[found.name] = found
	}
	return all
}

// restartedPods returns the pods that restarted or disappeared although the fault should not affect
// them.
func restartedPods(before, after map[string]pod, spares func(pod) bool) []string {
	out := []string{}
	for name, was := range before {
		is, ok := after[name]
		switch {
		case !spares(was):
		case !ok || is.uid != was.uid:
			out = append(out, name+" (another one)")
		case is.restarts > was.restarts:
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// belongings lists everything that a fault could leave behind: engine objects, fault records,
// packet filter rules, timers and kluster processes.
func belongings(ctx context.Context, e *harness.Engine) []string {
	GinkgoHelper()
	all, err := e.Leftovers(ctx, c.Name)
	Expect(err).NotTo(HaveOccurred())
	all = append(all, activeFaults(ctx)...)
	all = append(all, processes()...)
	for _, node := range append(controlPlanes(), loadBalancer()) {
		r, err := e.Exec(ctx, node, "sh", "-c", traces)
		Expect(err).NotTo(HaveOccurred())
		for _, line := range r.Lines() {
			all = append(all, node+": "+line)
		}
	}
	return all
}

// traces is a script that prints a fault's leftovers in a node. It ignores the lock file in the
// faults directory, empty mount points, and the empty "raw" table that iptables creates on first
// use.
const traces = `
nft list tables 2>/dev/null | grep -v -e kluster-policy -e kube-proxy -e ' raw$'
nft list ruleset 2>/dev/null | grep -e kluster_fault -e KLUSTER-LATENCY
tc qdisc show 2>/dev/null | grep -e netem -e tbf -e htb
ip -o link show 2>/dev/null | grep -o -e 'kluster-sink[^:@ ]*'
ls /run/kluster/faults 2>/dev/null | grep -v -x lock
ls -d /var/lib/etcd/.kluster* 2>/dev/null
grep -o -E '^/dev/loop[^ ]* /var/lib/etcd[^ ]*|/run/kluster/etcd-[^ ]*' /proc/mounts
systemctl list-units --all --plain --no-legend 'kluster-fault*' 'kluster-undo*' 2>/dev/null
pgrep -a -f '[k]luster-node fault'
true`

// activeFaults returns the faults that kluster lists.
func activeFaults(ctx context.Context) []string {
	GinkgoHelper()
	var list []json.RawMessage
	c.Must(ctx, "fault", "list", "--cluster", c.Name, "-o", "json").Decode(&list)
	var out []string
	for _, f := range list {
		out = append(out, "fault "+string(f))
	}
	return out
}

// processes returns the kluster processes on the host whose arguments include the cluster's name.
func processes() []string {
	found := map[string]bool{}
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline") // the pattern is valid
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			continue // the process has exited
		}
		words := strings.Split(strings.TrimRight(string(text), "\x00"), "\x00")
		if knows(words, c.Bin, c.Name) {
			found[fmt.Sprintf("process %s", strings.Join(words[1:], " "))] = true
		}
	}
	return sortedKeys(found)
}

func sortedKeys(set map[string]bool) []string { return slices.Sorted(maps.Keys(set)) }

// knows reports whether a command line runs the given binary, from any path, with the cluster's
// name as an argument.
func knows(words []string, program, cluster string) bool {
	return filepath.Base(words[0]) == filepath.Base(program) && slices.ContainsFunc(words[1:], func(w string) bool { return strings.Contains(w, cluster) })
}

// beyond returns the elements of the second list that are not in the first.
func beyond(before, after []string) []string {
	return slices.DeleteFunc(slices.Clone(after), func(s string) bool { return slices.Contains(before, s) })
}
