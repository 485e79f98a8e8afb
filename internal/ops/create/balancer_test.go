package create

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// labWith returns a lab whose node image contains the given load balancer, and create options that
// select that load balancer.
func labWith(t *testing.T, balancer string) (*clustertest.Lab, Options) {
	t.Helper()
	l := clustertest.NewLab(t)
	l.HoldAlso(t, loadbalancer.Get(balancer).Package)
	opt := labCreate(t, l, "a")
	opt.Config.Networking.APIBalancer = balancer
	return l, opt
}

func TestCreateWithNginx(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, opt := labWith(t, "nginx")
		env := l.Env(t, l)
		if _, err := Run(t.Context(), env, opt); err != nil {
			t.Fatal(err)
		}
		l.CheckComplete(t, "a")
		nodes, err := l.Env(t, l).Select(t.Context(), provider.Selector{nodespec.LabelRole: string(nodespec.RoleLoadBalancer)})
		if err != nil || len(nodes) != 1 {
			t.Fatal(nodes, err)
		}
		kind := apiservers.BalancerKind(nodes[0])
		config, err := nodes[0].ReadFile(t.Context(), kind.File)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := kind.Backends(config); err != nil || len(got) != 1 || got[0].Name != "a-control-plane-1" {
			t.Errorf("%v, %v", got, err)
		}
		if node, err := nodes[0].Config(t.Context()); err != nil || node.APIBalancer != "nginx" {
			t.Errorf("it is told to run %q, %v", node.APIBalancer, err)
		}
	})
}

// TestCreateWithKeepalived checks that traffic from the host is forwarded to the control planes'
// virtual IP, and that the API is served under that address.
func TestCreateWithKeepalived(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, opt := labWith(t, "keepalived")
		env := l.Env(t, l)
		if _, err := Run(t.Context(), env, opt); err != nil {
			t.Fatal(err)
		}
		machines, err := cluster.Machines(t.Context(), env, "a")
		if err != nil {
			t.Fatal(err)
		}
		server, err := cluster.InternalServer(machines)
		if err != nil {
			t.Fatal(err)
		}
		for _, n := range machines {
			node, err := n.Config(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if n.IsLoadBalancer() {
				kind := apiservers.BalancerKind(n)
				config, err := n.ReadFile(t.Context(), kind.File)
				if err != nil {
					t.Fatal(err)
				}
				if got, err := kind.Backends(config); err != nil || len(got) != 1 || "https://"+got[0].Addr.String() != server {
					t.Errorf("it forwards to %v, %v, and the API is at %s", got, err, server)
				}
			}
			if !n.IsControlPlane() {
				continue
			}
			kubeadm, err := n.ReadFile(t.Context(), nodespec.KubeadmFile)
			if err != nil {
				t.Fatal(err)
			}
			if addr := node.VirtualAddr.String(); server != "https://"+addr+":6443" || !strings.Contains(string(kubeadm), "- "+addr+"\n") {
				t.Errorf("%s shares %s, and the API is at %s with the configuration\n%s", n.Name, addr, server, kubeadm)
			}
		}
	})
}

// TestImageWithoutTheLoadBalancer checks that Run fails without creating anything if the node image
// lacks the requested load balancer.
func TestImageWithoutTheLoadBalancer(t *testing.T) {
	l := clustertest.NewLab(t)
	opt := labCreate(t, l, "a")
	opt.Config.Networking.APIBalancer = "nginx"
	_, err := Run(t.Context(), l.Env(t, l), opt)
	if err == nil || !strings.Contains(err.Error(), "kluster build node-image --api-balancer nginx") || failure.Code(err) != failure.CodeUsage {
		t.Errorf("%v, code %d", err, failure.Code(err))
	}
	l.CheckGone(t, "a")
}
