package e2erun

import (
	"context"
	"io"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/status"
)

// pulling is a fake Clusters whose nodes answer every pull with a message.
type pulling struct {
	Clusters
	message string
}

func (p pulling) TryPull(context.Context, string, string) (string, error) { return p.message, nil }

func TestSpecsWhoseImageCannotBePulledDoNotStart(t *testing.T) {
	const (
		csiSpec = "[sig-storage] CSI Volumes [Driver: csi-hostpath] should store data"
		image   = "registry.k8s.io/sig-storage/hostpathplugin:v1"
		refusal = `msg="pulling image: dial tcp: no such host"`
	)
	tests := []struct {
		name, message string
		args          []string
		want          string
	}{
		{name: "the pull fails", message: refusal, want: "the nodes cannot pull " + image + " (no such host)"},
		{name: "the pull works"},
		{name: "the specs use a mirror", message: refusal, args: []string{"--kube-test-repo-list=/repos.yaml"}},
		{name: "the pods have credentials", message: refusal, args: []string{"-e2e-docker-config-file", "/config.json"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			r := (&Runner{Clusters: pulling{message: tt.message}, Reporter: status.Discard}).newRun(Options{Args: tt.args})
			r.images = []string{image}
			r.clusters = []*target{{exec: func(context.Context, string, []string, io.Writer) error { return nil }}}
			r.binaries = []binary{{plan: runner.Plan{Specs: []runner.Spec{{Name: csiSpec}, {Name: "another"}}}}}

			if err := r.tryPulls(t.Context(), nil); err != nil {
				t.Fatal(err)
			}
			got := []string{r.cannotRun[csiSpec], r.cannotRun["another"]}
			if diff := cmp.Diff([]string{tt.want, ""}, got); diff != "" {
				t.Errorf("reasons (-want +got):\n%s", diff)
			}
		})
	}
}
