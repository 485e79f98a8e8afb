package e2e

import (
	"context"
	"slices"
	"testing"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// builtFor is a fake Clusters that records which node image was requested.
type builtFor struct {
	Clusters
	spec nodeimage.Spec
}

func (b *builtFor) FindImage(_ context.Context, spec nodeimage.Spec, _ string, _ status.Step) (string, error) {
	b.spec = spec
	return "node", nil
}

// TestNodeImageSupportsAllClusters checks that the requested node image has the components that all
// clusters need, including those that the default image lacks.
func TestNodeImageSupportsAllClusters(t *testing.T) {
	clusters := &builtFor{}
	other := &clusterconfig.Cluster{Runtime: "cri-o", Networking: clusterconfig.Networking{APIBalancer: "nginx"}}
	r := (&Runner{Clusters: clusters, Reporter: status.Discard}).newRun(Options{ImageFor: []*clusterconfig.Cluster{other}})
	r.suite.Program = plan.Stock
	if _, err := imageOf(t.Context(), r.runner, r.opt, r.suite, r.version, &clusterconfig.Cluster{Runtime: "containerd", OCIRuntime: "runsc"}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"runsc", "nginx"} {
		if !slices.Contains(clusters.spec.Extra, want) {
			t.Errorf("no %s among %q", want, clusters.spec.Extra)
		}
	}
	if !slices.Equal(clusters.spec.Runtimes, []string{"containerd", "cri-o"}) || !clusters.spec.Conformance {
		t.Errorf("%+v", clusters.spec)
	}
}

func TestSuiteVersion(t *testing.T) {
	r := (&Runner{}).newRun(Options{})
	r.suite.Program = plan.Stock
	for server, want := range map[string]string{
		"v1.36.3+k3s1": "v1.36.3", "v1.36.1-gke.100": "v1.36.1", "v1.38.0-rc.1": "v1.38.0-rc.1", "v1.38.0-alpha.0.7+0123abcd": "v1.38.0-alpha.0.7+0123abcd",
		"v1.20.0": "", "odd": "",
	} {
		if got, err := suiteVersion(r.suite, &target{}, server); got != want || (err == nil) != (want != "") {
			t.Errorf("%s: got %s, %v", server, got, err)
		}
	}
	for version, want := range map[string]string{"v1.36.1": "v1.36.3", "v1.36.3": "", "v1.38.0": ""} {
		if got := knownPatchRelease(version); got != want {
			t.Errorf("the substitute for %s is %q, want %q", version, got, want)
		}
	}
}
