//go:build linux

package requests

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

const (
	podA types.UID = "aaaaaaaa-0000-0000-0000-000000000000"
	podB types.UID = "bbbbbbbb-0000-0000-0000-000000000000"
)

var containerID = strings.Repeat("c", 64)

// fakeNode is a node in a directory. Signals change its /proc, and it only records calls of systemctl.
type fakeNode struct {
	*Node
	t        *testing.T
	commands []string
}

func newFakeNode(t *testing.T) *fakeNode {
	t.Helper()
	n := &fakeNode{Node: &Node{Root: t.TempDir(), Runtime: cri.All()[0]}, t: t}
	n.Signal = func(pid int, signal syscall.Signal) error {
		stat := fmt.Sprintf("/proc/%d/stat", pid)
		state := map[syscall.Signal]string{syscall.SIGSTOP: "T", syscall.SIGCONT: "S", syscall.SIGKILL: "Z"}[signal]
		name, _, _ := strings.Cut(n.text(stat), ") ")
		n.write(stat, name+") "+state+" 1")
		return nil
	}
	n.Run = func(ctx context.Context, args ...string) (string, error) {
		if args[0] != "systemctl" {
			return run(ctx, args...)
		}
		n.commands = append(n.commands, strings.Join(args[1:], " "))
		return "", nil
	}
	return n
}

func (n *fakeNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *fakeNode) write(file, text string) {
	n.t.Helper()
	n.must(files.Write(n.path(file), []byte(text), 0o600))
}

func (n *fakeNode) start(pid int, name, cgroup string) {
	n.t.Helper()
	n.write(fmt.Sprintf("/proc/%d/stat", pid), fmt.Sprintf("%d (%s) S 1", pid, name))
	n.write(fmt.Sprintf("/proc/%d/cgroup", pid), "0::"+cgroup)
}

func (n *fakeNode) do(request ...agentapi.Step) agentapi.Reply {
	n.t.Helper()
	reply := n.Handle(n.t.Context(), request)
	if reply.Error != "" {
		n.t.Fatal(reply.Error)
	}
	return reply
}

func (n *fakeNode) state() agentapi.Node {
	n.t.Helper()
	return n.do(agentapi.StepInspect.With(agentapi.Inspect{})).Node
}

func cgroupOf(pod types.UID) string { return "/kubelet/kubepods/pod" + string(pod) }

func expect[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}
