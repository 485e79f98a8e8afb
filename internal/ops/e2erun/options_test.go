package e2erun

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/e2e/expect"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// TestInvalidOptionsFailEarly checks that invalid options are rejected before anything is built.
func TestInvalidOptionsFailEarly(t *testing.T) {
	tainted := func(effects ...string) Target {
		target := toCreate("c")
		for i, effect := range effects {
			target.Create[0].Nodes[i].Taints = []clusterconfig.Taint{{Key: "x", Effect: effect}}
		}
		return target
	}
	oneNode := toCreate("c")
	oneNode.Create[0].Nodes = oneNode.Create[0].Nodes[:1]
	for name, test := range map[string]struct {
		opt  Options
		want string
	}{
		"one open node": {Options{Suite: "conformance", Target: tainted("NoSchedule")}, "suite conformance needs 2 schedulable nodes, but cluster c would have 1"},
		"none":          {Options{Suite: "smoke", Target: tainted("NoExecute", "NoSchedule")}, "needs 1 schedulable node, but cluster c would have 0"},
		"an old node suite": {
			Options{Suite: "node", TestBinary: TestBinary{Version: "v1.26.15"}, Target: oneNode},
			"suite node does not run on Kubernetes v1.26.15",
		},
		"a source": {Options{Suite: specs, Source: "release", Target: toCreate("c")}, "--source: "},
	} {
		r, clusters := newRunner(t)
		test.opt.Dir = filepath.Join(t.TempDir(), "report")
		_, err := r.Run(t.Context(), test.opt)
		if failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), test.want) || len(failure.Hints(err)) == 0 {
			t.Errorf("%s: err %v", name, err)
		}
		if made, err := os.ReadDir(r.CacheDir); err != nil || len(made) > 0 || len(clusters.created) > 0 || exists(test.opt.Dir) {
			t.Errorf("%s: made %v, %v, %v", name, made, err, clusters.created)
		}
	}
	if n := schedulable(tainted("PreferNoSchedule").Create[0]); n != 2 {
		t.Errorf("%d nodes are schedulable", n)
	}
}

func TestKlustersOwnSuiteTakesNoCluster(t *testing.T) {
	r, _ := newRunner(t)
	_, err := r.Run(t.Context(), Options{Suite: "kluster", Dir: t.TempDir(), Target: Target{Cluster: "c"}})
	if failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), "creates its own clusters") {
		t.Errorf("err %v", err)
	}
	_, err = r.Plan(t.Context(), Options{Suite: "kluster"})
	if failure.Code(err) != failure.CodeUsage || !strings.Contains(strings.Join(failure.Hints(err), " "), "checkout of kluster") {
		t.Errorf("outside of a checkout: %v", err)
	}
}

func TestOnlyConformanceIsCertified(t *testing.T) {
	r, _ := newRunner(t)
	for name, opt := range map[string]Options{
		"another suite": {Suite: "smoke"},
		"a focus":       {Suite: "conformance", Filter: report.Filter{Focus: []string{"Pods"}}},
		"reruns":        {Suite: "conformance", RerunFailed: 1},
		"two clusters":  {Suite: "conformance", Target: toCreate("a", "b")},
	} {
		opt.Certification, opt.Dir = &Certification{}, filepath.Join(t.TempDir(), "report")
		if _, err := r.Run(t.Context(), opt); failure.Code(err) != failure.CodeUsage {
			t.Errorf("%s: err %v", name, err)
		}
	}
}

func TestAgain(t *testing.T) {
	r := &run{opt: Options{Command: []string{"kluster", "e2e", "run"}}}
	want := []string{"kluster", "e2e", "run", "--focus", `\[sig-node\] Pods should run$`}
	if got := rerunCommand(r.opt, "[sig-node] Pods should run"); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

func TestDefaultVersionHasKnownFailures(t *testing.T) {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	version := catalog.Versions()[0]
	builtIn, err := expect.Load(expect.BuiltIn)
	if err != nil {
		t.Fatal(err)
	}
	for _, runtime := range cri.Names() {
		t.Run(runtime, func(t *testing.T) {
			if got := len(builtIn.For(runtime, version)); got != 3 {
				t.Errorf("configs/expectations has %d lists for %s, want one each for e2e.test, critest and the node suite", got, version)
			}
		})
	}
}
