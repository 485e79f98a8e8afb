package hostport

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// lab is a test cluster named "c". It has a LoadBalancer address pool and was created with --port
// 40080:80.
type lab struct {
	*providertest.Provider
	env *cluster.Env
}

func newLab(t *testing.T) *lab {
	t.Helper()
	l := &lab{Provider: clustertest.Engine(t)}
	l.Handle = func(context.Context, provider.Node, provider.Command) int { return 0 }
	l.env = clustertest.Env(t, l.Provider)
	nodeConf, err := json.Marshal(nodespec.Node{
		Cluster: "c", Name: "c-1", Role: nodespec.RoleControlPlane, Runtime: "containerd",
		PodSubnets:    []netip.Prefix{netip.MustParsePrefix("10.244.0.0/16")},
		BalancerAddrs: []nodespec.AddrRange{{First: netip.MustParseAddr("172.28.0.128"), Last: netip.MustParseAddr("172.28.0.191")}},
	})
	if err != nil {
		t.Fatal(err)
	}
	balancing, err := loadbalancer.Get("").Render(loadbalancer.Config{
		Port: nodespec.APIPort, Backends: []loadbalancer.Backend{{Name: "c-1", Addr: netip.MustParseAddrPort("172.28.0.2:6443")}},
		Services: []loadbalancer.Service{{Listen: nodespec.FirstServicePort, Port: 80, Addrs: []netip.Addr{netip.MustParseAddr("172.28.0.128")}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	l.add(t, "c-1", nodespec.RoleControlPlane, map[string][]byte{nodespec.NodeFile: nodeConf, nodespec.ReadyFile: nil})
	local := netip.MustParseAddr("127.0.0.1")
	l.add(t, "c-lb", nodespec.RoleLoadBalancer, map[string][]byte{nodespec.LoadBalancerConfig: balancing},
		provider.Port{NodePort: nodespec.APIPort, HostPort: 40000, HostAddr: local, Protocol: "tcp"},
		provider.Port{NodePort: nodespec.FirstServicePort, HostPort: 40080, HostAddr: local, Protocol: "tcp"})
	if _, err := l.CreateNetwork(t.Context(), provider.NetworkSpec{Name: "c", Labels: map[string]string{nodespec.LabelCluster: "c"}, Subnets: []netip.Prefix{netip.MustParsePrefix("172.28.0.0/24")}}); err != nil {
		t.Fatal(err)
	}
	return l
}

// add starts a container of the cluster with the given files.
func (l *lab) add(t *testing.T, name string, role nodespec.Role, files map[string][]byte, ports ...provider.Port) {
	t.Helper()
	n, err := l.CreateNode(t.Context(), provider.NodeSpec{Name: name, Image: clustertest.Image, Restart: true, Ports: ports, Labels: map[string]string{
		nodespec.LabelCluster: "c", nodespec.LabelRole: string(role),
	}})
	for path, data := range files {
		err = errors.Join(err, l.WriteFile(n.ID, path, data))
	}
	if err = errors.Join(err, l.StartNode(t.Context(), n.ID)); err != nil {
		t.Fatal(err)
	}
}

// free returns an unused host port.
func free(t *testing.T) int {
	t.Helper()
	port, err := hostcheck.ListenablePort(t.Context(), netip.MustParseAddr("127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	return port
}

func tcp(hostPort, port int) clusterconfig.ServicePort {
	return clusterconfig.ServicePort{PortMapping: clusterconfig.PortMapping{ContainerPort: port, HostPort: hostPort, Protocol: "TCP"}}
}

func (l *lab) wantPorts(t *testing.T, want ...Info) {
	t.Helper()
	slices.SortFunc(want, func(a, b Info) int { return a.HostPort - b.HostPort })
	got, err := List(t.Context(), l.env, "c")
	if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(Info{})); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
}

var published = Info{Address: "127.0.0.1", HostPort: 40080, Port: 80}

func TestAddAndRemovePorts(t *testing.T) {
	l := newLab(t)
	l.wantPorts(t, published)
	port := free(t)
	added, err := Add(t.Context(), l.env, "c", []clusterconfig.ServicePort{tcp(port, 443), tcp(0, 80)})
	if err != nil || len(added) != 2 || added[1].HostPort == 0 {
		t.Fatalf("%v, %v", added, err)
	}
	want := Info{Address: "127.0.0.1", HostPort: port, Port: 443, Removable: true}
	l.wantPorts(t, published, want, added[1])

	info, err := clusterstate.Inspect(t.Context(), l.env, "c")
	if err != nil || len(info.Nodes) != 2 || info.State != "running" {
		t.Errorf("%v, %v: what leads ports to a cluster is none of its machines", info, err)
	}
	gone, err := Remove(t.Context(), l.env, "c", []netip.AddrPort{netip.AddrPortFrom(netip.Addr{}, uint16(port))})
	if diff := cmp.Diff([]string{want.Name()}, gone); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
	l.wantPorts(t, published, added[1])
}

// EnvWithAddedPort is for the tests that need a package which imports this one.
func EnvWithAddedPort(t *testing.T) *cluster.Env {
	t.Helper()
	l := newLab(t)
	if _, err := Add(t.Context(), l.env, "c", []clusterconfig.ServicePort{tcp(0, 443)}); err != nil {
		t.Fatal(err)
	}
	return l.env
}

func TestAddedLeavesOutThePortsOfTheCreate(t *testing.T) {
	got, err := Added(t.Context(), EnvWithAddedPort(t), "c")
	if err != nil || len(got) != 1 || got[0].Port != 443 {
		t.Errorf("got %v and error %v, want only the port for 443", got, err)
	}
}

func TestPortsThatCannotBeAdded(t *testing.T) {
	taken, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for name, test := range map[string]struct {
		last int
		fail string // the provider method that fails
		is   error
	}{
		"taken":             {taken.Addr().(*net.TCPAddr).Port, "", provider.ErrPortTaken},
		"taken by the time": {free(t), "StartNode", provider.ErrPortTaken},
		"no room":           {free(t), "CopyTo", provider.ErrNoSpace},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t)
			before := clustertest.Leftovers(t, l, "c")
			l.Fail = func(op, machine string) error {
				if op == test.fail && machine == "c-port-2" {
					return test.is
				}
				return nil
			}
			_, err := Add(t.Context(), l.env, "c", []clusterconfig.ServicePort{tcp(0, 80), tcp(test.last, 443)})
			if !errors.Is(err, test.is) {
				t.Errorf("err = %v", err)
			}
			if diff := cmp.Diff(before, clustertest.Leftovers(t, l, "c")); diff != "" {
				t.Errorf("something is left:\n%s", diff)
			}
		})
	}
}

func TestAddCleansUpAfterKilledAdd(t *testing.T) {
	l := newLab(t)
	if _, err := l.CreateNode(t.Context(), provider.NodeSpec{Name: "c-port-1", Image: clustertest.Image, Labels: map[string]string{
		nodespec.LabelCluster: "c", nodespec.LabelRole: string(nodespec.RolePort), nodespec.LabelNode: "c-port-1", cluster.PortLabel: "x",
	}}); err != nil {
		t.Fatal(err)
	}
	l.wantPorts(t, published)
	if _, err := Add(t.Context(), l.env, "c", []clusterconfig.ServicePort{tcp(0, 80)}); err != nil {
		t.Error(err)
	}
}

func TestPortsThatCannotBeRemoved(t *testing.T) {
	l := newLab(t)
	added, err := Add(t.Context(), l.env, "c", []clusterconfig.ServicePort{tcp(0, 80)})
	if err != nil {
		t.Fatal(err)
	}
	for port, want := range map[int]string{40080: "was published when the cluster was created", 40000: "host port 40000 is not forwarded to this cluster"} {
		_, err := Remove(t.Context(), l.env, "c", []netip.AddrPort{
			netip.AddrPortFrom(netip.Addr{}, uint16(added[0].HostPort)), netip.AddrPortFrom(netip.Addr{}, uint16(port)),
		})
		if failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("%d: err = %v", port, err)
		}
	}
	l.wantPorts(t, published, added[0])
}

func TestAddToStoppedCluster(t *testing.T) {
	l := newLab(t)
	if err := l.StopNode(t.Context(), "c-1", 0); err != nil {
		t.Fatal(err)
	}
	if _, err := Add(t.Context(), l.env, "c", []clusterconfig.ServicePort{tcp(0, 80)}); failure.Code(err) != failure.CodeHost {
		t.Errorf("err = %v", err)
	}
}
