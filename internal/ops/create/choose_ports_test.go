package create

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// takenAtStart makes starting the named node fail with ErrPortTaken the given number of times. It
// returns a counter of the start attempts.
func takenAtStart(p *providertest.Provider, name string, times int) *int {
	starts := 0
	p.Fail = func(op, n string) error {
		if op != "StartNode" || n != name {
			return nil
		}
		if starts++; starts > times {
			return nil
		}
		return provider.ErrPortTaken
	}
	return &starts
}

// retained calls Run with Retain set and returns the created machines by name. Run always fails,
// because the fake engine has no API server.
func retained(ctx context.Context, t *testing.T, p *providertest.Provider, opt Options) (map[string]provider.Node, error) {
	t.Helper()
	opt.Retain = true
	_, err := Run(ctx, clustertest.Env(t, p), opt)
	list, lerr := p.Nodes(t.Context(), provider.Selector{nodespec.LabelCluster: opt.Config.Name})
	if err == nil || lerr != nil {
		t.Fatal("created on a fake engine, or ", lerr)
	}
	nodes := map[string]provider.Node{}
	for _, n := range list {
		nodes[n.Name] = n
	}
	return nodes, err
}

func TestChosenPortsAreChosenAgain(t *testing.T) {
	for _, name := range []string{"c-lb", "c-control-plane-1"} {
		clustertest.InBubble(t, name, func(t *testing.T) {
			t.Helper()
			p := clustertest.Engine(t)
			starts := takenAtStart(p, name, hostcheck.PortTries-1)
			opt := wanted(t, "c", 3)
			opt.Config.Nodes[0].Ports = []clusterconfig.PortMapping{{ContainerPort: 80, ListenAddress: "127.0.0.1", Protocol: "TCP"}}
			reserved := ""
			onStep := func(_ context.Context, step string) {
				if list, _ := p.Nodes(t.Context(), nil); step == "network" && len(list) == 1 {
					reserved = list[0].ID
				}
			}
			nodes, err := retained(steps.OnStep(t.Context(), onStep), t, p, opt)
			if errors.Is(err, provider.ErrPortTaken) || *starts != hostcheck.PortTries {
				t.Errorf("%d starts, err = %v", *starts, err)
			}
			if len(nodes) != 4 || nodes[name].State != provider.StateRunning {
				t.Errorf("nodes %v", nodes)
			}
			if moved := nodes["c-lb"].ID != reserved; moved != (name == "c-lb") {
				t.Errorf("load balancer recreated: %v", moved)
			}
			if left := clustertest.Leftovers(t, p, "c"); strings.Count(strings.Join(left, " "), "volume volume") != 3*(len(nodespec.Volumes)+len(cri.Volumes(cri.Default))) {
				t.Errorf("volumes of replaced nodes are left: %v", left)
			}
			info, err := clusterstate.Inspect(t.Context(), clustertest.Env(t, p), "c")
			if want, _ := cluster.ServerOf([]cluster.Node{{Node: nodes["c-lb"]}}, provider.Access{}); err != nil || info.Server == "" || info.Server != want {
				t.Errorf("server %q, %v; want %q", info.Server, err, want)
			}
		})
	}
}

func TestChosenPortsAreNotChosenForever(t *testing.T) {
	p := clustertest.Engine(t)
	starts := takenAtStart(p, "c-lb", 100)
	if _, err := retained(t.Context(), t, p, wanted(t, "c", 1)); !errors.Is(err, provider.ErrPortTaken) || *starts != hostcheck.PortTries {
		t.Errorf("%d starts, err = %v", *starts, err)
	}
}

func TestRequestedPortsAreNotReplaced(t *testing.T) {
	free, err := hostcheck.ListenablePort(t.Context(), netip.MustParseAddr("127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	for name, ask := range map[string]func(*clusterconfig.Cluster){
		"c-lb": func(c *clusterconfig.Cluster) { c.Networking.APIServerPort = free },
		"c-control-plane-1": func(c *clusterconfig.Cluster) {
			c.Nodes[0].Ports = []clusterconfig.PortMapping{{ContainerPort: 80, HostPort: free, ListenAddress: "127.0.0.1", Protocol: "TCP"}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := clustertest.Engine(t)
			starts := takenAtStart(p, name, 1)
			opt := wanted(t, "c", 1)
			ask(opt.Config)
			if _, err := retained(t.Context(), t, p, opt); !errors.Is(err, provider.ErrPortTaken) || *starts != 1 {
				t.Errorf("%d starts, err = %v", *starts, err)
			}
		})
	}
}

func TestRequestedPortIsCheckedFirst(t *testing.T) {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	taken := l.Addr().(*net.TCPAddr).AddrPort()
	elsewhere := netip.MustParseAddrPort("192.0.2.1:6443") // reserved for documentation, so no host has this address
	for at, code := range map[netip.AddrPort]int{taken: failure.CodeFailed, elsewhere: failure.CodeUsage} {
		opt := wanted(t, "c", 1)
		opt.Config.Networking.APIServerAddress, opt.Config.Networking.APIServerPort = at.Addr(), int(at.Port())
		_, err := Run(t.Context(), clustertest.Env(t, clustertest.Engine(t)), opt)
		if failure.Code(err) != code || errors.Is(err, provider.ErrPortTaken) != (at == taken) || !strings.Contains(err.Error(), at.String()) {
			t.Errorf("%s: err = %v", at, err)
		}
	}
	if err := cluster.PortError("127.0.0.1:443", &net.OpError{Op: "listen", Err: os.NewSyscallError("bind", syscall.EACCES)}); err != nil {
		t.Errorf("a port that only root may use: %v", err)
	}
}
