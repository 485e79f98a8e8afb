package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/spec/addrplan"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/spec/pki"
	"github.com/kluster-project/kluster/provider"
)

func TestWorkersAreAdded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := grow(t, 1)
		for path, text := range map[string]string{
			nodespec.MirrorsDir + "/20-user.json": "[]", nodespec.AuthoritiesDir + "/kluster-1.crt": "authority",
			cluster.PullSecrets: `{"auths":{}}`, "/etc/systemd/system/sockets.target.wants/other.socket": "no",
		} {
			if err := g.Fake.WriteFile("c-control-plane-1", path, []byte(text)); err != nil {
				t.Fatal(err)
			}
		}
		added, err := g.add(t.Context(), AddOptions{Count: 2})
		if err != nil {
			t.Fatal(err)
		}
		first := g.controlPlanes(t)[0]
		for i, n := range added.Nodes {
			want := fmt.Sprintf("c-worker-%d", i+1)
			addr := first.Addrs[0].Next()
			for range i {
				addr = addr.Next()
			}
			if n.Name != want || !slices.Equal(n.Addresses, []string{addr.String()}) || n.State != "running" || n.Role != "worker" {
				t.Errorf("%+v, want %s at %s", n, want, addr)
			}
			for path, text := range map[string]string{
				nodespec.MirrorsDir + "/20-user.json": "[]", nodespec.AuthoritiesDir + "/kluster-1.crt": "authority",
				cluster.PullSecrets: `{"auths":{}}`, pki.Dir + "/ca.key": "", nodespec.BootstrapFile: "",
				"/etc/systemd/system/sockets.target.wants/other.socket": "",
			} {
				if got := g.file(want, path); got != text {
					t.Errorf("%s of %s is %q", path, want, got)
				}
			}
			for _, path := range []string{pki.Dir + "/ca.crt", nodespec.KubeletConf, "/var/lib/kubelet/config.yaml", "/var/lib/kubelet/pki/kubelet.crt"} {
				if g.file(want, path) == "" {
					t.Errorf("%s has no %s", want, path)
				}
			}
			machine := g.machineOf(t, want)
			if machine.Labels[nodespec.LabelCreation] != first.Labels[nodespec.LabelCreation] {
				t.Error("what removes the cluster does not remove it")
			}
			nodeConf, err := machine.Config(t.Context())
			if err != nil || nodeConf.Name != want || nodeConf.Role != nodespec.RoleWorker || len(nodeConf.APIServers) != 1 {
				t.Errorf("%+v, %v", nodeConf, err)
			}
		}
		if infos, err := cluster.LiveNodes(t.Context(), g.env, "c"); err != nil || len(infos) != 4 || len(g.members) != 1 {
			t.Errorf("%d machines, %v, members %v", len(infos), err, g.members)
		}
		if len(g.machinesNow(t)) != 4 {
			t.Error("the lock is left")
		}

		// Nodes that are added later reuse the names and addresses that have become free.
		if _, err := g.remove(t.Context(), RemoveOptions{Nodes: []string{"c-worker-1"}}); err != nil {
			t.Fatal(err)
		}
		added, err = g.add(t.Context(), AddOptions{Count: 2})
		if err != nil || added.Nodes[0].Name != "c-worker-1" || added.Nodes[1].Name != "c-worker-3" {
			t.Errorf("%+v, %v", added, err)
		}
		if got := added.Nodes[0].Addresses[0]; got != first.Addrs[0].Next().String() {
			t.Errorf("address %s", got)
		}
	})
}

// The container engine has an image with the requested runtime, but no node uses that image.
func TestAWorkerOfAnotherRuntime(t *testing.T) {
	g := grow(t, 1)
	g.Fake.HostInfo.Arch = runtime.GOARCH
	with := nodespec.ImageRepository + ":other"
	clustertest.Hold(t, g.Fake, with, clustertest.Booted, nodespec.Manifest{Kubernetes: "v1.36.3", Runtimes: []string{"cri-o"}, Arch: runtime.GOARCH})
	added, err := g.add(t.Context(), AddOptions{Runtime: "cri-o"})
	if err != nil {
		t.Fatal(err)
	}
	if n := g.machineOf(t, added.Nodes[0].Name); n.Image != with || added.Nodes[0].Runtime != "cri-o" {
		t.Errorf("%+v of image %s", added.Nodes[0], n.Image)
	}
}

func TestTheUsersImageIsNotReplacedWithAStockOne(t *testing.T) {
	g := grow(t, 1)
	machines := g.machinesNow(t)
	for i := range machines {
		machines[i].Image = "team/node:1"
	}

	_, err := ensureImage(t.Context(), g.env, AddOptions{Runtime: "cri-o"}, machines)
	if failure.Code(err) != failure.CodeHost || !strings.Contains(err.Error(), "team/node:1 lacks cri-o") {
		t.Errorf("got %v, want status 4 and an error that names the image", err)
	}
}

// After a swap, the control plane's image lacks its runtime, so the worker needs another image.
func TestAWorkerLikeAControlPlaneThatWasSwapped(t *testing.T) {
	g := grow(t, 1)
	g.Fake.HostInfo.Arch = runtime.GOARCH
	with := nodespec.ImageRepository + ":other"
	clustertest.Hold(t, g.Fake, with, clustertest.Booted, nodespec.Manifest{Kubernetes: "v1.36.3", Runtimes: []string{"cri-o"}, Arch: runtime.GOARCH})
	const first = "c-control-plane-1"
	nodeConf, err := g.machineOf(t, first).Config(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	nodeConf.Runtime = "cri-o"
	text, err := json.Marshal(nodeConf)
	if err != nil {
		t.Fatal(err)
	}
	if err := g.Fake.WriteFile(first, nodespec.NodeFile, text); err != nil {
		t.Fatal(err)
	}
	added, err := g.add(t.Context(), AddOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if n := g.machineOf(t, added.Nodes[0].Name); n.Image != with || added.Nodes[0].Runtime != "cri-o" {
		t.Errorf("%+v of image %s", added.Nodes[0], n.Image)
	}
}

func (g *growing) machineOf(t *testing.T, name string) cluster.Node {
	t.Helper()
	all := g.machinesNow(t)
	i := slices.IndexFunc(all, func(n cluster.Node) bool { return n.Name == name })
	if i < 0 {
		t.Fatalf("no machine %s", name)
	}
	return all[i]
}

func TestControlPlanesAreAdded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := grow(t, 1)
		if err := g.Fake.WriteFile("c-control-plane-1", nodespec.ReadyFile, []byte("id")); err != nil {
			t.Fatal(err)
		}
		scheduler := []byte("spec: {containers: [{command: [kube-scheduler, --leader-elect=false]}]}")
		if err := g.Fake.WriteFile("c-control-plane-1", agentapi.Manifest(agentapi.Scheduler), scheduler); err != nil {
			t.Fatal(err)
		}
		key := g.file("c-control-plane-1", pki.Dir+"/ca.key")
		added, err := g.add(t.Context(), AddOptions{Role: nodespec.RoleControlPlane, Count: 2})
		if err != nil {
			t.Fatal(err)
		}
		if len(added.Notes) > 0 || len(g.members) != 3 {
			t.Errorf("notes %q, members %v", added.Notes, g.members)
		}
		var servers []string
		for _, n := range g.controlPlanes(t) {
			servers = append(servers, netip.AddrPortFrom(n.Addrs[0], 6443).String())
		}
		for _, n := range g.controlPlanes(t) {
			nodeConf, err := n.Config(t.Context())
			if diff := cmp.Diff(servers, nodeConf.APIServers); err != nil || diff != "" {
				t.Errorf("%s: %v %s", n.Name, err, diff)
			}
			if g.file(n.Name, pki.Dir+"/ca.key") != key || g.file(n.Name, nodespec.ReadyFile) == "" {
				t.Errorf("%s is not a control plane of the cluster", n.Name)
			}
		}
		config := g.file("c-lb", nodespec.LoadBalancerConfig)
		for _, s := range servers {
			if !strings.Contains(config, s) {
				t.Errorf("the load balancer does not know %s", s)
			}
		}
		commands := strings.Join(g.seen(), "\n")
		for _, want := range []string{
			"c-control-plane-2: kluster-node await bootstrap", "c-control-plane-1: /usr/local/bin/kluster-node api-servers " + strings.Join(servers, " "),
			"c-lb: /usr/local/bin/kluster-node balancer",
		} {
			if !strings.Contains(commands, want) {
				t.Errorf("no %q in\n%s", want, commands)
			}
		}
		if elected := strings.Index(commands, "plane-1: restart [kube-scheduler]"); elected < 0 || elected > strings.Index(commands, "plane-2:") {
			t.Errorf("no election before others join:\n%s", commands)
		}
		if got := g.file("c-control-plane-1", agentapi.NextManifest(agentapi.Scheduler)); !strings.Contains(got, "--leader-elect=true") {
			t.Errorf("got the scheduler's manifest %q, want leader election", got)
		}
		if strings.Index(commands, "plane-2: kluster-node await") > strings.Index(commands, "plane-3: kluster-node await") {
			t.Error("they do not join in turn")
		}
		added, err = g.add(t.Context(), AddOptions{Role: nodespec.RoleControlPlane})
		if err != nil || len(added.Notes) != 1 {
			t.Errorf("%+v, %v", added, err)
		}
	})
}

// Keys and credentials must reach a node only as files, never in labels or command lines.
func TestKeysAreNotExposed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := grow(t, 1)
		if _, err := g.add(t.Context(), AddOptions{Role: nodespec.RoleControlPlane, Count: 2}); err != nil {
			t.Fatal(err)
		}
		for _, n := range g.machinesNow(t) {
			for k, v := range n.Labels {
				if strings.Contains(v, "PRIVATE") || strings.Contains(v, "client-key") {
					t.Errorf("label %s of %s", k, n.Name)
				}
			}
		}
		for _, c := range g.seen() {
			if strings.Contains(c, "PRIVATE") || strings.Contains(c, "oken") {
				t.Error(c)
			}
		}
	})
}

func TestAddThatFailsLeavesNothing(t *testing.T) {
	for _, broken := range []string{"await bootstrap", "get --raw /readyz", "api-servers", "balancer"} {
		clustertest.InBubble(t, broken, func(t *testing.T) {
			t.Helper()
			g := grow(t, 1)
			before := g.state(t)
			g.broken = broken
			step := ""
			_, err := g.add(steps.OnStep(t.Context(), func(_ context.Context, name string) { step = name }), AddOptions{Role: nodespec.RoleControlPlane, Count: 2, Wait: 2e9})
			if err == nil {
				t.Fatal("no error")
			}
			if broken == "balancer" || broken == "api-servers" {
				// The rollback runs the same command, and fails too.
				g.broken = ""
				if _, err := g.add(t.Context(), AddOptions{Count: 1}); err != nil {
					t.Fatal(err)
				}
				if _, err := g.remove(t.Context(), RemoveOptions{Nodes: []string{"c-worker-1"}}); err != nil {
					t.Fatal(err)
				}
			} else if !strings.Contains(err.Error(), "the changes were rolled back") {
				t.Error(err)
			}
			if diff := cmp.Diff(before, g.state(t)); diff != "" {
				t.Errorf("after %q: %s", step, diff)
			}
		})
	}
}

func TestAddInterruptedAtEveryStepLeavesNothing(t *testing.T) {
	for _, role := range []nodespec.Role{nodespec.RoleWorker, nodespec.RoleControlPlane} {
		for _, step := range steps.Names(new(addition).plan()) {
			clustertest.InBubble(t, string(role)+" "+step, func(t *testing.T) {
				t.Helper()
				g := grow(t, 1)
				g.loadImage() // so that Add runs every step
				before := g.state(t)
				ctx, cancel := context.WithCancelCause(t.Context())
				_, err := g.add(steps.OnStep(ctx, func(_ context.Context, name string) {
					if name == step {
						cancel(failure.ErrInterrupted)
					}
				}), AddOptions{Role: role, Count: 2})
				if !errors.Is(err, failure.ErrInterrupted) {
					t.Errorf("err = %v", err)
				}
				if diff := cmp.Diff(before, g.state(t)); diff != "" {
					t.Error(diff)
				}
			})
		}
	}
}

// A step times out and is rolled back if the node or the container engine hangs.
func TestAddStepsTimeOut(t *testing.T) {
	for hangs, step := range map[string]string{"env --null": "starting 1 node", "api-servers": `step "API servers"`} {
		clustertest.InBubble(t, step, func(t *testing.T) {
			t.Helper()
			g := grow(t, 1)
			before, handle := g.state(t), g.Fake.Handle
			var hung atomic.Bool // hang only once, since the rollback runs the same command
			g.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
				if strings.Contains(strings.Join(cmd.Args, " "), hangs) && hung.CompareAndSwap(false, true) {
					<-ctx.Done()
					return 1
				}
				return handle(ctx, n, cmd)
			}
			began := time.Now()
			_, err := g.add(t.Context(), AddOptions{Role: nodespec.RoleControlPlane, Wait: time.Minute})
			if !errors.As(err, new(*steps.TimeoutError)) || !strings.Contains(err.Error(), step+": ") || time.Since(began) > 2*time.Minute {
				t.Errorf("after %v: %v", time.Since(began), err)
			}
			if diff := cmp.Diff(before, g.state(t)); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// The next operation that changes the cluster removes the leftovers of a killed Add.
func TestAddThatWasKilled(t *testing.T) {
	g := grow(t, 1)
	before := g.state(t)
	first := g.controlPlanes(t)[0]
	n, err := g.CreateNode(t.Context(), provider.NodeSpec{
		Name: "c-control-plane-2", Image: clustertest.Image, Addrs: []netip.Addr{first.Addrs[0].Next()}, Labels: map[string]string{
			nodespec.LabelCluster: "c", nodespec.LabelRole: string(nodespec.RoleControlPlane), nodespec.LabelNode: "c-control-plane-2", clusterlock.AddedLabel: "x",
		},
	})
	if err == nil {
		err = g.StartNode(t.Context(), n.ID)
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := g.Fake.WriteFile(n.ID, nodespec.NodeFile, []byte(`{"name":"c-control-plane-2"}`)); err != nil {
		t.Fatal(err)
	}
	// The node has been added to etcd as a learner, but its member has no name yet.
	g.join(n)
	g.members[1].Name, g.members[1].IsLearner = "", true
	if _, err := g.clearAdded(t); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(before, g.state(t)); diff != "" || !slices.Equal(g.deleted, []string{"c-control-plane-2"}) {
		t.Errorf("%s, deleted %q", diff, g.deleted)
	}
}

func TestAddsThatAreRefused(t *testing.T) {
	for name, tt := range map[string]struct {
		nodes   int
		prepare func(t *testing.T, g *growing)
		opt     AddOptions
		code    int
		err     string
	}{
		"no such role":                   {1, nil, AddOptions{Role: "king"}, failure.CodeUsage, `unknown role "king"`},
		"too many":                       {1, nil, AddOptions{Count: 33}, failure.CodeUsage, "invalid node count 33: must be from 1 to 32"},
		"too many together":              {1, nil, AddOptions{Count: 32}, failure.CodeUsage, "at most 32 nodes"},
		"an unknown runtime":             {1, nil, AddOptions{Runtime: "rkt"}, failure.CodeUsage, `unknown container runtime "rkt"`},
		"an image that does not hold it": {1, nil, AddOptions{Runtime: "cri-o", Image: clustertest.Image}, failure.CodeUsage, "not container runtime cri-o"},
		"an image that is not there":     {1, nil, AddOptions{Image: "none:1"}, failure.CodeFailed, "not found in the container engine"},
		"a cluster that is stopped": {
			1, func(t *testing.T, g *growing) { t.Helper(); g.stop(t, "c-control-plane-1") },
			AddOptions{},
			failure.CodeHost, "its API is down because nodes are not running",
		},
		"a worker that is paused": {
			4, func(t *testing.T, g *growing) { t.Helper(); g.pause(t, "c-worker-1") },
			AddOptions{Role: nodespec.RoleControlPlane},
			failure.CodeHost, "cannot update the API server list on paused nodes: c-worker-1",
		},
		"a load balancer that is paused": {
			3, func(t *testing.T, g *growing) { t.Helper(); g.pause(t, "c-lb") },
			AddOptions{Role: nodespec.RoleControlPlane},
			failure.CodeHost, "its API is down because nodes are not running",
		},
		"a member of etcd that is silent": {
			3, func(_ *testing.T, g *growing) { g.silent["c-control-plane-2"] = true },
			AddOptions{Role: nodespec.RoleControlPlane},
			failure.CodeHost, `etcd member "c-control-plane-2" is not responding`,
		},
	} {
		clustertest.InBubble(t, name, func(t *testing.T) {
			t.Helper()
			g := grow(t, tt.nodes)
			if tt.prepare != nil {
				tt.prepare(t, g)
			}
			before, calls := g.state(t), len(g.seen())
			_, err := g.add(t.Context(), tt.opt)
			if err == nil || failure.Code(err) != tt.code || !strings.Contains(err.Error(), tt.err) {
				t.Errorf("code %d, err = %v", failure.Code(err), err)
			}
			if diff := cmp.Diff(before, g.state(t)); diff != "" || len(g.seen()) > calls {
				t.Errorf("changed: %s %q", diff, g.seen()[calls:])
			}
		})
	}
}

func TestAddressesAreBelowThoseOfServices(t *testing.T) {
	for _, tt := range []struct {
		subnet string
		nodes  int // initial node count
		want   int
	}{
		{"10.0.0.0/24", 1, 32}, // .2 to .126 minus one node, but the search stops earlier
		{"10.0.0.0/28", 1, 4},  // .3 to .6; .7 is for a registry, .8 and up for Services
		{"10.0.0.0/28", 7, 0},  // the last nodes already use part of the Service range
	} {
		p := netip.MustParsePrefix(tt.subnet)
		a := &addition{locked: &change.Change{Cluster: &cluster.Cluster{}}, placed: &provision.Placed{Facts: cluster.Facts{Subnets: []netip.Prefix{p}}}}
		for i := range tt.nodes {
			n := cluster.Node{Node: provider.Node{Name: fmt.Sprint(i), Addrs: []netip.Addr{addrplan.NodeAddr(p, i)}}}
			a.locked.Machines, a.existing = append(a.locked.Machines, n), append(a.existing, apiservers.Member{Node: n})
		}
		a.source.NodeConf.BalancerAddrs = addrplan.BalancerAddrs([]netip.Prefix{p}, tt.nodes, netip.Addr{})
		got := a.freeAddrs()
		if len(got) != tt.want {
			t.Errorf("%s with %d nodes: %v", tt.subnet, tt.nodes, got)
		}
		for _, addrs := range got {
			if !addrs[0].Less(a.source.NodeConf.BalancerAddrs[0].First) {
				t.Errorf("%s is a Service's", addrs[0])
			}
		}
	}
}
