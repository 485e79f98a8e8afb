package logs

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func TestExportLogs(t *testing.T) {
	p := clustertest.Engine(t)
	clustertest.Running(t, p, "c")
	p.Handle = func(_ context.Context, _ provider.Node, cmd provider.Command) int {
		_, _ = io.WriteString(cmd.Stdout, strings.Join(cmd.Args, " ")+"\n")
		return 0
	}
	// The export must use the node's current runtime, not the runtime that the node was created
	// with.
	if err := p.WriteFile("c-worker-1", nodespec.NodeFile, []byte(`{"runtime":"cri-o"}`)); err != nil {
		t.Fatal(err)
	}
	if err := p.WriteFile(naming.Kluster.LoadBalancer("c"), nodespec.LoadBalancerConfig, []byte("listen api\n")); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "bundle")
	s, err := Export(t.Context(), clustertest.Env(t, p), ExportOptions{Cluster: "c", Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"nodes/c-control-plane-1/runtime.log":       "--unit=containerd.service",
		"nodes/c-worker-1/runtime.log":              "--unit=crio.service",
		"nodes/c-lb/config/etc/haproxy/haproxy.cfg": "listen api",
	} {
		if data, err := os.ReadFile(filepath.Join(dir, name)); err != nil || !strings.Contains(string(data), want) {
			t.Errorf("%s: %q, %v", name, data, err)
		}
	}
	// These nodes have no kubeconfig, so the API is unavailable.
	if s.API || len(s.Causes) == 0 || s.Causes[0].Kind != diagnose.KindAPI {
		t.Errorf("causes %+v", s.Causes)
	}
	var missing *cluster.NotFoundError
	if _, err := Export(t.Context(), clustertest.Env(t, p), ExportOptions{Cluster: "d", Dir: t.TempDir()}); !errors.As(err, &missing) {
		t.Errorf("no such cluster: %v", err)
	}
}

func TestNodeLogs(t *testing.T) {
	p := clustertest.Engine(t)
	p.Boot = func(n provider.Node) string { return n.Name + " is up\n" }
	clustertest.Running(t, p, "c")
	p.Handle = func(_ context.Context, _ provider.Node, cmd provider.Command) int {
		if cmd.Args[0] == "sh" {
			_, _ = io.WriteString(cmd.Stdout, "dbus.service static -\nkubelet.service enabled enabled\n")
			return 0
		}
		_, _ = io.WriteString(cmd.Stdout, strings.Join(cmd.Args[5:], " ")+"\n")
		return 0
	}
	if err := p.WriteFile("c-worker-1", nodespec.NodeFile, []byte(`{"runtime":"cri-o"}`)); err != nil {
		t.Fatal(err)
	}
	env := clustertest.Env(t, p)
	read := func(node string, opt LogOptions) (string, error) {
		var out bytes.Buffer
		err := Show(t.Context(), env, "c", node, opt, &out, io.Discard)
		return out.String(), err
	}
	for _, test := range []struct {
		node string
		opt  LogOptions
		want string
	}{
		{"c-control-plane-1", LogOptions{}, "--unit=kubelet.service --unit=containerd.service\n"},
		{"c-worker-1", LogOptions{Follow: true}, "--follow --no-tail --unit=kubelet.service --unit=crio.service\n"},
		{"c-worker-1", LogOptions{Units: []string{"dbus"}, Since: time.Unix(1000, 0)}, "--since=@1000 --unit=dbus\n"},
		{"c-worker-1", LogOptions{Units: []string{"kube*"}, Tail: new(5), Follow: true}, "--follow --lines=5 --unit=kube*\n"},
		{"c-worker-1", LogOptions{Units: []string{"dbus.service"}, Tail: new(5), Since: time.Unix(1000, 0)}, "--since=@1000 --unit=dbus.service\n"},
		{"c-lb", LogOptions{Tail: new(0)}, ""},
		{"c-lb", LogOptions{}, "c-lb is up\n"},
		{"c-lb", LogOptions{Since: time.Now().Add(time.Hour)}, ""},
	} {
		if got, err := read(test.node, test.opt); err != nil || got != test.want {
			t.Errorf("%s %+v: %q, %v", test.node, test.opt, got, err)
		}
	}
	if _, err := read("c-lb", LogOptions{Units: []string{"kubelet"}}); failure.Code(err) != failure.CodeUsage {
		t.Errorf("a unit of the load balancer: %v", err)
	}
	for unit, hint := range map[string]string{"kublet": `did you mean "kubelet"?`, "nothing": "systemctl list-units"} {
		out, err := read("c-worker-1", LogOptions{Units: []string{"dbus", unit}})
		if out != "" || failure.Code(err) != failure.CodeUsage || !strings.Contains(strings.Join(failure.Hints(err), ""), hint) {
			t.Errorf("unit %s: %q, %v, hints %q", unit, out, err, failure.Hints(err))
		}
	}
	var missing *cluster.NotFoundError
	if _, err := read("d", LogOptions{}); !errors.As(err, &missing) {
		t.Errorf("no such node: %v", err)
	}
	if err := p.KillNode(t.Context(), "c-worker-1", "KILL"); err != nil {
		t.Fatal(err)
	}
	if _, err := read("c-worker-1", LogOptions{}); err == nil || !strings.Contains(err.Error(), "c-worker-1 is stopped") {
		t.Errorf("a node that is stopped: %v", err)
	}
}

func TestTail(t *testing.T) {
	read := func(follow bool, w io.Writer) error {
		chunks := []string{"1\n2\n", "3\n"}
		if follow {
			chunks = []string{"1\n", "2\n3\n4\n", "5\n"}
		}
		for _, chunk := range chunks {
			if n, err := io.WriteString(w, chunk); n != len(chunk) {
				return errors.Join(err, io.ErrShortWrite)
			}
		}
		return nil
	}
	for want, opt := range map[string]LogOptions{
		"2\n3\n":    {Tail: new(2)},
		"1\n2\n3\n": {Tail: new(9)},
		"3\n4\n5\n": {Tail: new(1), Follow: true},
		"4\n5\n":    {Tail: new(0), Follow: true},
	} {
		var out strings.Builder
		if err := tail(opt, &out, read); err != nil || out.String() != want {
			t.Errorf("got %q, %v, want %q", &out, err, want)
		}
	}
}
