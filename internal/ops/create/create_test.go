package create

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/spec/addrplan"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func TestCheckCreatesNothing(t *testing.T) {
	p := clustertest.Engine(t)
	env := clustertest.Env(t, p)
	opt := wanted(t, "c", 2)
	if err := Check(t.Context(), env, opt); err != nil {
		t.Fatal(err)
	}
	if left := clustertest.Leftovers(t, p, "c"); len(left) > 0 {
		t.Errorf("it has made %v", left)
	}
	if _, err := os.Stat(opt.Kubeconfig); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the kubeconfig: %v", err)
	}
	clustertest.Running(t, p, "c")
	if err := p.WriteFile("c-control-plane-1", nodespec.ReadyFile, nil); err != nil {
		t.Fatal(err)
	}
	err := Check(t.Context(), env, opt)
	if _, ok := errors.AsType[*clusterstate.ExistsError](err); !ok || failure.Code(err) != failure.CodeHost {
		t.Errorf("checking a name in use: exit status %d, %v", failure.Code(err), err)
	}
}

func TestCreateThatFailsLeavesNothing(t *testing.T) {
	for _, op := range []string{"CreateNetwork", "CreateNode", "CopyTo", "StartNode", "Exec"} {
		t.Run(op, func(t *testing.T) {
			p := clustertest.Engine(t)
			broken := errors.New("broken")
			p.Fail = func(o, _ string) error {
				if o == op {
					return broken
				}
				return nil
			}
			_, err := Run(t.Context(), clustertest.Env(t, p), wanted(t, "c", 3))
			if !errors.Is(err, broken) {
				t.Fatalf("err = %v", err)
			}
			if left := clustertest.Leftovers(t, p, "c"); len(left) > 0 {
				t.Errorf("left: %v", left)
			}
		})
	}
}

// TestMissingEngineFeatures checks that Run names the missing feature and creates no nodes.
func TestMissingEngineFeatures(t *testing.T) {
	for missing, change := range map[string]func(*provider.Host, *clusterconfig.Cluster){
		"CAP_SYS_RESOURCE": func(h *provider.Host, cfg *clusterconfig.Cluster) {
			h.MissingCaps, cfg.Privileged = []string{"CAP_SYS_RESOURCE"}, true
		},
		"memory": func(h *provider.Host, _ *clusterconfig.Cluster) { h.MissingCgroups = []string{"memory"} },
	} {
		p, opt := clustertest.Engine(t), wanted(t, "c", 1)
		change(&p.HostInfo, opt.Config)
		if _, err := Run(t.Context(), clustertest.Env(t, p), opt); err == nil || !strings.Contains(err.Error(), missing) {
			t.Errorf("%s: err = %v", missing, err)
		}
		if nodes, err := p.Nodes(t.Context(), provider.Selector{}); err != nil || len(nodes) > 0 {
			t.Errorf("%s: made %d nodes, %v", missing, len(nodes), err)
		}
	}
}

func TestPrivilegedNodesOnAnEngineThatLimitsCapabilities(t *testing.T) {
	p, opt := clustertest.Engine(t), wanted(t, "c", 1)
	p.HostInfo.MissingCaps, p.HostInfo.LimitsCaps = []string{"CAP_SYS_RESOURCE"}, true
	opt.Config.Privileged = true
	if _, err := checkEngine(t.Context(), clustertest.Env(t, p), opt.Config); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}

func TestLoadBalancerStartsAfterTheNodes(t *testing.T) {
	p := clustertest.Engine(t)
	_, _ = Run(t.Context(), clustertest.Env(t, p), wanted(t, "c", 3)) // fails at the kubeadm step
	starts := slices.DeleteFunc(p.Calls(), func(call string) bool { return !strings.HasPrefix(call, "StartNode ") })
	if len(starts) != 4 || starts[3] != "StartNode c-lb" {
		t.Errorf("starts: %q", starts)
	}
}

func TestKubeletAsksForNoOOMScoreThatItCannotHave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, host := range map[string]struct {
			missing            []string
			rootless, restrict bool
		}{
			"all capabilities": {},
			"another missing":  {missing: []string{"CAP_BPF"}},
			"no SYS_RESOURCE":  {missing: []string{"CAP_SYS_RESOURCE"}, restrict: true},
			"rootless":         {rootless: true, restrict: true},
		} {
			p, opt := clustertest.Engine(t), wanted(t, "c", 1)
			p.HostInfo.MissingCaps, p.HostInfo.Rootless, opt.Retain = host.missing, host.rootless, true
			_, _ = Run(t.Context(), clustertest.Env(t, p), opt) // fails at the kubeadm step
			text, err := p.ReadFile("c-control-plane-1", "/var/lib/kubelet/config.yaml")
			if err != nil || strings.Contains(string(text), "oomScoreAdj: 0") != host.restrict {
				t.Errorf("%s: %v\n%s", name, err, text)
			}
		}
	})
}

func TestCreateNamesTheStepThatFailed(t *testing.T) {
	p := clustertest.Engine(t)
	_, err := Run(t.Context(), clustertest.Env(t, p), wanted(t, "c", 1))
	var exec *provider.ExecError
	if !errors.As(err, &exec) || !strings.HasPrefix(err.Error(), "starting the control plane: ") {
		t.Errorf("err = %v", err)
	}
}

// This test stops at the "control plane" step, because later steps need an API server. The
// lifecycle suite covers all steps.
func TestCreateInterruptedAtEveryStepBeforeTheAPI(t *testing.T) {
	for _, step := range Steps()[:slices.Index(Steps(), "control plane")+1] {
		t.Run(step, func(t *testing.T) {
			p := clustertest.Engine(t)
			ctx, cancel := context.WithCancelCause(t.Context())
			interrupted := errors.New("interrupted")
			opt := wanted(t, "c", 3)
			reached := false
			onStep := func(_ context.Context, name string) {
				if name == step {
					reached = true
					cancel(interrupted)
				}
			}
			_, err := Run(steps.OnStep(ctx, onStep), clustertest.Env(t, p), opt)
			if !reached || !errors.Is(err, interrupted) {
				t.Errorf("reached %v, err = %v", reached, err)
			}
			if left := clustertest.Leftovers(t, p, "c"); len(left) > 0 {
				t.Errorf("left: %v", left)
			}
		})
	}
}

func TestCreateThatIsRetained(t *testing.T) {
	p := clustertest.Engine(t)
	opt := wanted(t, "c", 1)
	opt.Retain = true
	p.Fail = func(op, _ string) error {
		if op == "StartNode" {
			return errors.New("broken")
		}
		return nil
	}
	_, err := Run(t.Context(), clustertest.Env(t, p), opt)
	if err == nil || !strings.Contains(err.Error(), "kluster delete c") {
		t.Errorf("err = %v", err)
	}
	if len(clustertest.Leftovers(t, p, "c")) == 0 {
		t.Error("nothing was kept")
	}
}

func TestCreateOfANameInUseTouchesNothing(t *testing.T) {
	p := clustertest.Engine(t)
	env := clustertest.Env(t, p)
	for _, n := range []struct {
		name string
		role nodespec.Role
	}{{"c-control-plane-1", nodespec.RoleControlPlane}, {"c-lb", nodespec.RoleLoadBalancer}} {
		if _, err := p.CreateNode(t.Context(), provider.NodeSpec{Name: n.name, Image: clustertest.Image, Labels: map[string]string{
			nodespec.LabelCluster: "c", nodespec.LabelCreation: "x", nodespec.LabelRole: string(n.role),
		}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.WriteFile("c-control-plane-1", nodespec.ReadyFile, nil); err != nil {
		t.Fatal(err)
	}
	before := clustertest.Leftovers(t, p, "c")
	_, err := Run(t.Context(), env, wanted(t, "c", 1))
	var exists *clusterstate.ExistsError
	if !errors.As(err, &exists) {
		t.Errorf("err = %v", err)
	}
	if diff := cmp.Diff(before, clustertest.Leftovers(t, p, "c")); diff != "" {
		t.Errorf("the cluster that was there changed:\n%s", diff)
	}
}

func TestCreateClearsLeftoversOfKilledCreate(t *testing.T) {
	p := clustertest.Engine(t)
	self, dead := clustertest.Creators(t)
	for _, tc := range []struct {
		by   clusterlock.Creator
		want bool // whether the cluster name is available
	}{{dead, true}, {self, false}} {
		if _, err := p.CreateNode(t.Context(), provider.NodeSpec{Name: "c-lb", Image: clustertest.Image, Labels: map[string]string{
			nodespec.LabelCluster: "c", nodespec.LabelRole: string(nodespec.RoleLoadBalancer),
			nodespec.LabelCreation: tc.by.String(), nodespec.LabelCreator: tc.by.String(),
		}}); err != nil {
			t.Fatal(err)
		}
		err := clusterstate.ClearName(t.Context(), clustertest.Env(t, p), "c")
		if (err == nil) != tc.want {
			t.Errorf("made by %v: err = %v", tc.by, err)
		}
	}
}

func TestTwoCreatesOfOneName(t *testing.T) {
	p := clustertest.Engine(t)
	// Make both Run calls pass the name check before either one reserves the name.
	var gate sync.WaitGroup
	gate.Add(2)
	errs := make([]error, 2)
	var group sync.WaitGroup
	for i := range errs {
		opt := wanted(t, "c", 1)
		opt.Retain = true
		onStep := func(_ context.Context, step string) {
			if step == "name" {
				gate.Done()
				gate.Wait()
			}
		}
		group.Go(func() { _, errs[i] = Run(steps.OnStep(t.Context(), onStep), clustertest.Env(t, p), opt) })
	}
	group.Wait()
	lost := slices.IndexFunc(errs, func(err error) bool { var e *clusterstate.ExistsError; return errors.As(err, &e) })
	if lost < 0 {
		t.Fatalf("neither lost: %v", errs)
	}
	if failure.Code(errs[lost]) != failure.CodeHost || !strings.Contains(errs[lost].Error(), "is being created by process") || errors.As(errs[1-lost], new(*clusterstate.ExistsError)) {
		t.Errorf("errs = %v", errs)
	}
	if len(clustertest.Leftovers(t, p, "c")) == 0 {
		t.Error("the loser removed what the winner made")
	}
}

func TestNetworkTriesTheNextSubnet(t *testing.T) {
	p := clustertest.Engine(t)
	free, err := addrplan.FreeSubnets(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	taken := 0
	p.Fail = func(op, _ string) error {
		if op == "CreateNetwork" && taken < 2 {
			taken++
			return provider.ErrSubnetTaken
		}
		return nil
	}
	opt := wanted(t, "c", 1)
	opt.Retain = true
	if _, err := Run(t.Context(), clustertest.Env(t, p), opt); err == nil {
		t.Fatal("created on a fake engine")
	}
	nets, err := p.Networks(t.Context(), provider.Selector{nodespec.LabelCluster: "c"})
	if err != nil || len(nets) != 1 {
		t.Fatalf("networks %v, %v", nets, err)
	}
	if diff := cmp.Diff([]netip.Prefix{free[2]}, nets[0].Subnets, cmp.Comparer(func(a, b netip.Prefix) bool { return a == b })); diff != "" {
		t.Error(diff)
	}
}

func TestRequestedSubnetIsNotReplaced(t *testing.T) {
	p := clustertest.Engine(t)
	want := netip.MustParsePrefix("10.9.8.0/24")
	if _, err := p.CreateNetwork(t.Context(), provider.NetworkSpec{Name: "other", Subnets: []netip.Prefix{want}}); err != nil {
		t.Fatal(err)
	}
	opt := wanted(t, "c", 1)
	opt.Config.Networking.NodeSubnets = []netip.Prefix{want}
	_, err := Run(t.Context(), clustertest.Env(t, p), opt)
	if !errors.Is(err, provider.ErrSubnetTaken) {
		t.Errorf("err = %v", err)
	}
	if left := clustertest.Leftovers(t, p, "c"); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}

func TestImageOfAnotherVersion(t *testing.T) {
	p := clustertest.Engine(t)
	opt := wanted(t, "c", 1)
	opt.Config.KubernetesVersion = "v1.35.4"
	_, err := Run(t.Context(), clustertest.Env(t, p), opt)
	var input *cluster.InputError
	if !errors.As(err, &input) || !strings.Contains(err.Error(), "contains Kubernetes v1.36.3, not v1.35.4") {
		t.Errorf("err = %v", err)
	}
}

func TestCreateThatIsNotReadyInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := clustertest.EngineWith(t, "never/booted")
		opt := wanted(t, "c", 1)
		opt.Wait = 2 * time.Second // long enough to reach the boot step on a busy host
		_, err := Run(t.Context(), clustertest.Env(t, p), opt)
		var late *steps.TimeoutError
		if !errors.As(err, &late) || !strings.Contains(err.Error(), "booting node c-control-plane-1") {
			t.Errorf("err = %v", err)
		}
		var logs interface{ LogPath() string }
		if !errors.As(err, &logs) || logs.LogPath() == "" {
			t.Errorf("the error names no directory of logs: %v", err)
		} else if _, err := os.Stat(filepath.Join(logs.LogPath(), "nodes", "c-control-plane-1", "engine.json")); err != nil {
			t.Error(err)
		}
		if left := clustertest.Leftovers(t, p, "c"); len(left) > 0 {
			t.Errorf("left: %v", left)
		}
	})
}

func TestRollbackContinuesWithUnreadableKubeconfig(t *testing.T) {
	p := clustertest.Engine(t)
	c := creating(clustertest.Env(t, p), wanted(t, "c", 1).Config)
	c.batch.ID, c.undo.kubeconfig = "x", t.TempDir()
	if _, err := p.CreateNode(t.Context(), provider.NodeSpec{Name: "c-lb", Image: clustertest.Image, Labels: map[string]string{
		nodespec.LabelCluster: "c", nodespec.LabelCreation: "x",
	}}); err != nil {
		t.Fatal(err)
	}
	if err := c.rollback(t.Context()); err == nil {
		t.Error("a directory was taken for a kubeconfig")
	}
	if left := clustertest.Leftovers(t, p, "c"); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}

func TestDeleteAll(t *testing.T) {
	p := clustertest.Engine(t)
	for _, name := range []string{"a", "b"} {
		if _, err := p.CreateNode(t.Context(), provider.NodeSpec{
			Name: name + "-lb", Image: clustertest.Image, Volumes: []string{"/v"},
			Labels: map[string]string{nodespec.LabelCluster: name},
		}); err != nil {
			t.Fatal(err)
		}
	}
	for _, net := range []provider.NetworkSpec{
		{Name: "c", Labels: map[string]string{nodespec.LabelCluster: "c"}, Subnets: []netip.Prefix{netip.MustParsePrefix("10.1.0.0/24")}},
		{Name: "foreign", Subnets: []netip.Prefix{netip.MustParsePrefix("10.2.0.0/24")}},
	} {
		if _, err := p.CreateNetwork(t.Context(), net); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := p.CreateNode(t.Context(), provider.NodeSpec{Name: "foreign", Image: clustertest.Image}); err != nil {
		t.Fatal(err)
	}
	env, conf := clustertest.Env(t, p), filepath.Join(t.TempDir(), "config")
	gone, err := cleanup.DeleteAll(t.Context(), env, func(name string) (bool, error) { return cleanup.Delete(t.Context(), env, name, conf) })
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"a", "b", "c"}, gone); diff != "" {
		t.Error(diff)
	}
	for name := range map[string]bool{"a": true, "b": true, "c": true} {
		if left := clustertest.Leftovers(t, p, name); len(left) > 0 {
			t.Errorf("left: %v", left)
		}
	}
	nodes, err := p.Nodes(t.Context(), nil)
	if err != nil || len(nodes) != 1 || nodes[0].Name != "foreign" {
		t.Errorf("nodes %v, %v", nodes, err)
	}
}

func TestSweepOfDeadBuilds(t *testing.T) {
	p := clustertest.Engine(t)
	self, dead := clustertest.Creators(t)
	for name, by := range map[string]clusterlock.Creator{"dead": dead, "alive": self} {
		if _, err := p.CreateNode(t.Context(), provider.NodeSpec{Name: name, Image: clustertest.Image, Labels: map[string]string{
			clusterlock.BuildLabel: name, nodespec.LabelCreator: by.String(),
		}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := nodeimages.SweepBuilds(t.Context(), clustertest.Env(t, p)); err != nil {
		t.Fatal(err)
	}
	nodes, err := p.Nodes(t.Context(), nil)
	if err != nil || len(nodes) != 1 || nodes[0].Name != "alive" {
		t.Errorf("nodes %v, %v", nodes, err)
	}
}

func TestNodeEnvironment(t *testing.T) {
	var host provider.Host
	b := placed(nil, wanted(t, "c", 2).Config)
	node := b.Cfg.Nodes[0]
	if env := nodeEnv(b, host, node); !maps.Equal(env, map[string]string{"KUBECONFIG": cluster.AdminConf}) {
		t.Errorf("without a proxy: %v", env)
	}
	host.ProxyEnv = map[string]string{"HTTPS_PROXY": "http://proxy:3128", "NO_PROXY": "corp.example"}
	b.Facts.Subnets = []netip.Prefix{netip.MustParsePrefix("172.28.0.0/24")}
	env := nodeEnv(b, host, node)
	if env["HTTPS_PROXY"] != "http://proxy:3128" || env["https_proxy"] != env["HTTPS_PROXY"] || env["no_proxy"] != env["NO_PROXY"] {
		t.Errorf("env = %v", env)
	}
	no := strings.Split(env["NO_PROXY"], ",")
	for _, want := range []string{
		"corp.example", "10.244.0.0/16", "10.96.0.0/16", "172.28.0.0/24", "c-control-plane-1", "c-worker-1", "c-api", "c-lb",
		"localhost", "127.0.0.1", ".svc", ".svc.cluster.local",
	} {
		if !slices.Contains(no, want) {
			t.Errorf("NO_PROXY %v lacks %s", no, want)
		}
	}
}

func TestClearingADeadCreateSparesOneThatBegins(t *testing.T) {
	p := clustertest.Engine(t)
	self, dead := clustertest.Creators(t)
	add := func(name string, by clusterlock.Creator) {
		if _, err := p.CreateNode(t.Context(), provider.NodeSpec{Name: name, Image: clustertest.Image, Labels: map[string]string{
			nodespec.LabelCluster: "c", nodespec.LabelCreation: by.String(), nodespec.LabelCreator: by.String(),
		}}); err != nil {
			t.Error(err)
		}
	}
	add("c-worker-1", dead)
	var once sync.Once
	p.Fail = func(op, _ string) error {
		if op == "Remove" {
			once.Do(func() { add("c-lb", self) })
		}
		return nil
	}
	if err := clusterstate.ClearName(t.Context(), clustertest.Env(t, p), "c"); err != nil {
		t.Fatal(err)
	}
	nodes, err := p.Nodes(t.Context(), nil)
	if err != nil || len(nodes) != 1 || nodes[0].Name != "c-lb" {
		t.Errorf("nodes %v, %v", nodes, err)
	}
}
