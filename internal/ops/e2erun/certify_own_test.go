package e2erun

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/e2e/certify"
	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/ops/testimages"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
)

// BuildOptions returns options that disable upstream downloads.
func (*fakeClusters) BuildOptions(context.Context, status.Step) (build.Options, error) {
	off, err := download.ParseUpstream("off")
	return build.Options{Downloads: &download.Client{Upstream: off}}, err
}

// holding is a fake Clusters that allows downloads and reports the given images on its nodes.
type holding struct {
	Clusters
	placed []testimages.Placed
}

func (holding) BuildOptions(context.Context, status.Step) (build.Options, error) {
	return build.Options{Downloads: &download.Client{}}, nil
}
func (holding) PrepareConformance(context.Context, string, []string) error { return nil }
func (h holding) ConformanceImages(context.Context, string) ([]testimages.Placed, error) {
	return h.placed, nil
}

func TestCertifyKlusterCluster(t *testing.T) {
	const pause = "registry.k8s.io/pause:3.10.2"
	for name, c := range map[string]struct {
		pause testimages.Placed
		want  string
	}{
		"upstream's images": {testimages.Placed{Ref: pause, Upstream: certify.Published(pause)}, ""},
		"a stand-in":        {testimages.Placed{Ref: pause, StandIn: "compiled"}, "cannot certify with stand-ins"},
		"a mirror's image":  {testimages.Placed{Ref: pause, Upstream: "sha256:1"}, "the downloaded image does not match upstream digest"},
		"a missing image":   {testimages.Placed{Ref: "other"}, "no node's status lists the upstream image " + pause},
	} {
		wanted, err := nodeimage.ConformanceImages("v1.37.3")
		if err != nil {
			t.Fatal(err)
		}
		placed := []testimages.Placed{c.pause}
		for _, img := range wanted {
			if img.Ref != pause {
				placed = append(placed, testimages.Placed{Ref: img.Ref, Upstream: cmp.Or(certify.Published(img.Ref), "sha256:2")})
			}
		}
		r := (&Runner{Clusters: holding{placed: placed}}).newRun(Options{Certification: &Certification{}})
		r.version, r.clusters = "v1.37.3", []*target{{exec: func(context.Context, string, []string, io.Writer) error { return nil }}}
		err = cmp.Or(r.checkImagesVerifiable(t.Context(), nil), r.loadImages(t.Context(), nil))
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestADryRunRefusesWhatCannotBeCertified(t *testing.T) {
	for _, test := range []struct {
		name, dir, wantError string
	}{
		{name: "images built from source", dir: filepath.Join(t.TempDir(), "new"), wantError: "cannot certify with stand-ins"},
		{name: "a directory with other files", dir: ".", wantError: "contains other files"},
		{name: "a file as the directory", dir: "certify.go", wantError: "not a directory"},
	} {
		t.Run(test.name, func(t *testing.T) {
			r, clusters := newRunner(t)

			_, err := r.Plan(t.Context(), Options{Suite: "conformance", Target: toCreate("c"), Certification: &Certification{Dir: test.dir}})

			if !strings.Contains(fmt.Sprint(err), test.wantError) || len(clusters.created) > 0 {
				t.Errorf("got error %v and the clusters %q, want %q and none", err, clusters.created, test.wantError)
			}
		})
	}
}

func TestCommandInTheBundleHasNoLocalPaths(t *testing.T) {
	config := filepath.Join(t.TempDir(), "my cluster.yaml")
	got := portableCommand(Options{Command: []string{"kluster", "--config", config}, Args: []string{"-v"}})
	if want := "kluster --config 'my cluster.yaml' -- -v"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
