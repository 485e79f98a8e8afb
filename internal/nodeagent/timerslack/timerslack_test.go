package timerslack

import (
	"context"
	"errors"
	"os"
	"testing"
)

// start adds a fake process with one running thread and one exited thread.
func (p Proc) start(t *testing.T, pid, name, network, slack string) {
	t.Helper()
	if err := errors.Join(
		os.MkdirAll(p.path(pid, "task/"+pid), 0o755), os.Mkdir(p.path(pid, "task/999"), 0o755), os.Mkdir(p.path(pid, "ns"), 0o755),
		os.Symlink(network, p.path(pid, "ns/net")), os.WriteFile(p.path(pid, "comm"), []byte(name+"\n"), 0o644),
		os.WriteFile(p.path(pid, "timerslack_ns"), []byte(slack), 0o644),
		os.WriteFile(p.path(pid, "cmdline"), []byte(name+"\x00--config=/etc/kubernetes/x"), 0o644),
	); err != nil {
		t.Fatal(err)
	}
}

// has checks that err is nil and that each process has the expected timer slack.
func (p Proc) has(t *testing.T, err error, slacks ...string) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range slacks {
		if got, err := os.ReadFile(p.path(p.ids(everyProcess)[i], "timerslack_ns")); string(got) != want {
			t.Errorf("process %d has %s, want %s (%v)", i+1, got, want, err)
		}
	}
}

func TestRaiseAndRestore(t *testing.T) {
	p := Proc(t.TempDir())
	p.start(t, "1", "systemd", "node", defaultSlack+"\n")
	p.start(t, "2", "chooser", "node", componentSlack)
	p.has(t, p.Raise(), bootSlack, componentSlack)
	p.start(t, "3", "heir", "pod", bootSlack)
	p.has(t, p.Restore(), defaultSlack, componentSlack, defaultSlack)
}

func TestFailedRaiseIsUndone(t *testing.T) {
	p := Proc(t.TempDir())
	p.start(t, "1", "systemd", "node", defaultSlack)
	p.has(t, os.MkdirAll(p.path("999", "timerslack_ns"), 0o755))
	if p.Raise() == nil {
		t.Error("no error")
	}
	p.has(t, nil, defaultSlack)
}

func TestKeep(t *testing.T) {
	p := Proc(t.TempDir())
	p.start(t, "1", "containerd", "node", defaultSlack)
	p.start(t, "2", "etcd", "node", defaultSlack)
	p.start(t, "3", "etcd", "pod", defaultSlack)
	p.start(t, "4", "kubelet", "node", "49000")
	p.start(t, "5", "etcd", "node", defaultSlack) // a workload on the node's network
	p.has(t, os.WriteFile(p.path("5", "cmdline"), []byte("etcd\x00--data-dir=/data"), 0o644))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	p.has(t, p.Keep(ctx), defaultSlack, componentSlack, defaultSlack, "49000", defaultSlack)
}
