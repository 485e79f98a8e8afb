package e2erun

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// imageNames is a fake Clusters that names a node image after its contents.
type imageNames struct{ Clusters }

func (imageNames) FindImage(_ context.Context, spec nodeimage.Spec, _ string, _ status.Step) (string, error) {
	if _, _, err := cri.ParseAll(spec.Runtimes, spec.Extra); err != nil || !spec.Conformance {
		return "", fmt.Errorf("got %+v, want a valid spec with test images: %w", spec, err)
	}
	return strings.Join(slices.Concat(spec.Runtimes, spec.Extra), " "), nil
}

func TestSuiteImages(t *testing.T) {
	type nodes = []clusterconfig.Node
	var (
		containerd = clusterconfig.Node{Runtime: "containerd", OCIRuntime: "runc"}
		crio       = clusterconfig.Node{Runtime: "cri-o", OCIRuntime: "runsc"}
		docker     = clusterconfig.Node{Runtime: "cri-dockerd", OCIRuntime: "runc"}
		old        = clusterconfig.Node{Runtime: "containerd", OCIRuntime: "runc", Versions: cri.Versions{cri.Containerd: "v1.7"}}
		oldRunc    = clusterconfig.Node{Runtime: "cri-o", OCIRuntime: "runc", Versions: cri.Versions{cri.Runc: "v1.2"}}
		named      = clusterconfig.Node{Runtime: "cri-o", OCIRuntime: "runc", Image: "mine"}
	)
	for _, test := range []struct {
		name       string
		own, other nodes // of this cluster, and of another one in the matrix
		want       []string
	}{
		{"a matrix shares one image", nodes{containerd}, nodes{crio}, []string{"containerd cri-o runc haproxy runsc nginx"}},
		{"a chosen version is not shared", nodes{old}, nodes{containerd, crio}, []string{"containerd@1.7 runc haproxy"}},
		{"Docker keeps its containerd and runc", nodes{docker}, nodes{old, oldRunc}, []string{"cri-dockerd runc haproxy"}},
		{"versions by node", nodes{old, containerd}, nil, []string{"containerd@1.7 runc haproxy", "containerd runc haproxy"}},
		{"a node names its image", nodes{named, containerd}, nil, []string{"mine", "containerd runc haproxy"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			own := &clusterconfig.Cluster{Nodes: slices.Clone(test.own), Networking: clusterconfig.Networking{APIBalancer: "haproxy"}}
			other := &clusterconfig.Cluster{Nodes: test.other, Networking: clusterconfig.Networking{APIBalancer: "nginx"}}
			r := (&Runner{Clusters: imageNames{}, Reporter: status.Discard}).newRun(Options{ImageFor: []*clusterconfig.Cluster{own, other}})
			r.suite.Program = plan.Stock
			cfg, err := r.withSuiteImages(t.Context(), own)
			if err != nil {
				t.Fatal(err)
			}

			got := xslices.Map(cfg.Nodes, func(n clusterconfig.Node) string { return cmp.Or(n.Image, cfg.Image) })
			if !slices.Equal(got, test.want) {
				t.Errorf("got the images %q, want %q", got, test.want)
			}
			if own.Image != "" || !reflect.DeepEqual(own.Nodes, test.own) {
				t.Errorf("got %+v, want the configuration that other runs share unchanged", own)
			}
		})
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
