package e2erun

import (
	"context"
	"io"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/node-image/build"
)

const refusedPull = `msg="pulling image: dial tcp: no such host"`

// pulling is a fake Clusters whose nodes answer every pull with a message.
type pulling struct {
	Clusters
	message   string
	isOffline bool
}

func (p pulling) TryPull(context.Context, string, string) (string, error) { return p.message, nil }

func (p pulling) BuildOptions(context.Context, status.Step) (build.Options, error) {
	return build.Options{Downloads: &download.Client{Offline: p.isOffline}}, nil
}

// runWith returns a run on a kluster cluster that plans the given spec and another one.
func runWith(clusters Clusters, spec string) *run {
	r := (&Runner{Clusters: clusters, Reporter: status.Discard}).newRun(Options{})
	r.clusters = []*target{{exec: func(context.Context, string, []string, io.Writer) error { return nil }}}
	r.binaries = []binary{{plan: runner.Plan{Specs: []runner.Spec{{Name: spec}, {Name: "another"}}}}}
	return r
}

func TestASpecIsNotRunWithAStandInThatCannotPassIt(t *testing.T) {
	const aggregator = "[sig-api-machinery] Aggregator Should be able to support the 1.17 Sample API Server"
	const images = "registry.k8s.io/e2e-test-images/"
	for _, test := range []struct {
		name       string
		image      report.Part
		wantNotRun int
	}{
		{"the stand-in", report.Part{Name: images + "sample-apiserver:1.17.5", StandIn: "newer"}, 1},
		{"upstream's image", report.Part{Name: images + "sample-apiserver:1.17.5"}, 0},
		{"a stand-in of the right version", report.Part{Name: images + "sample-apiserver:1.29.2", StandIn: "rebuilt"}, 0},
		{"a stand-in that no planned spec minds", report.Part{Name: images + "agnhost:2.66.1", StandIn: "rebuilt"}, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := runWith(nil, aggregator)
			r.parts = []report.Part{test.image}

			if err := r.holdBackForStandIns(t.Context(), nil); err != nil {
				t.Fatal(err)
			}
			if len(r.cannotRun) != test.wantNotRun || len(r.leftOut) > 0 {
				t.Errorf("got %v not run and %v excluded, want %d and none", r.cannotRun, r.leftOut, test.wantNotRun)
			}
		})
	}
}

func TestSpecsWhoseImageCannotBePulledDoNotStart(t *testing.T) {
	const (
		csiSpec = "[sig-storage] CSI Volumes [Driver: csi-hostpath] should store data"
		image   = "registry.k8s.io/sig-storage/hostpathplugin:v1"
	)
	offline := pulling{message: refusedPull, isOffline: true}
	tests := []struct {
		name  string
		nodes pulling
		args  []string
		want  string
	}{
		{name: "the pull fails", nodes: offline, want: "the nodes cannot pull " + image + " (no such host)"},
		{name: "the registry may come back", nodes: pulling{message: refusedPull}},
		{name: "the pull works", nodes: pulling{isOffline: true}},
		{name: "the specs use a mirror", nodes: offline, args: []string{"--kube-test-repo-list=/repos.yaml"}},
		{name: "the pods have credentials", nodes: offline, args: []string{"-e2e-docker-config-file", "/config.json"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			r := runWith(tt.nodes, csiSpec)
			r.opt.Args = tt.args
			r.images = []string{image}

			if err := r.holdBackForPulls(t.Context(), nil); err != nil {
				t.Fatal(err)
			}
			got := []string{r.cannotRun[csiSpec], r.cannotRun["another"]}
			if diff := cmp.Diff([]string{tt.want, ""}, got); diff != "" {
				t.Errorf("reasons (-want +got):\n%s", diff)
			}
		})
	}
}

func TestASpecIsExcludedOnlyWhileItsImageIsMissing(t *testing.T) {
	const byDigest = "[k8s.io] Image Manager public image with digest should be pulled and removed [Conformance]"
	for _, test := range []struct {
		name        string
		nodes       pulling
		wantPlanned []string
	}{
		{name: "the pull works", wantPlanned: []string{byDigest, "another"}},
		{name: "the pull fails", nodes: pulling{message: refusedPull}, wantPlanned: []string{"another"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := runWith(test.nodes, byDigest)
			r.suite = criSuite(t)

			if err := r.leaveOutForImages(t.Context(), nil); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.wantPlanned, r.binaries[0].plan.Names()); diff != "" {
				t.Errorf("planned specs (-want +got):\n%s", diff)
			}
			if want := 2 - len(test.wantPlanned); len(r.leftOut) != want {
				t.Errorf("got %v excluded, want %d", r.leftOut, want)
			}
		})
	}
}
