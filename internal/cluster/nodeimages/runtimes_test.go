package nodeimages

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// twoRuntimes is the manifest of an image with two container runtimes and both OCI runtimes.
var twoRuntimes = nodespec.Manifest{
	Runtimes:   []string{"cri-dockerd", "cri-o"},
	Components: []nodespec.ComponentRecord{{Name: "runc"}, {Name: "crun"}, {Name: "kubelet"}},
}

func TestRunsOf(t *testing.T) {
	for _, tc := range []struct {
		node    clusterconfig.Node
		classes []string
		err     string
	}{
		{clusterconfig.Node{Runtime: "cri-o", OCIRuntime: "crun"}, []string{"runc", "crun"}, ""},
		{clusterconfig.Node{Runtime: "cri-dockerd"}, nil, ""},
		{clusterconfig.Node{Runtime: "containerd"}, nil, "kluster build node-image --runtime containerd"},
		{clusterconfig.Node{Runtime: "cri-o", OCIRuntime: "youki"}, nil, "unknown OCI runtime"},
	} {
		got, err := RunsOf(tc.node, twoRuntimes)
		if (err != nil) != (tc.err != "") || err != nil && !strings.Contains(err.Error(), tc.err) {
			t.Errorf("%+v: %v", tc.node, err)
		}
		if err != nil {
			continue
		}
		if diff := cmp.Diff(tc.classes, got.RuntimeClasses()); diff != "" {
			t.Errorf("%+v: %s", tc.node, diff)
		}
	}
	sandboxes := nodespec.Manifest{Runtimes: []string{"containerd", "cri-dockerd", "cri-o"}, Components: []nodespec.ComponentRecord{{Name: "runc"}, {Name: "runsc"}}}
	for runtime, want := range map[string][]string{"containerd": {"runc", "runsc"}, "cri-dockerd": nil, "cri-o": {"runc"}} {
		got, err := RunsOf(clusterconfig.Node{Runtime: runtime}, sandboxes)
		if diff := cmp.Diff(want, got.RuntimeClasses()); err != nil || diff != "" {
			t.Errorf("%s: %v %s", runtime, err, diff)
		}
		if _, err := RunsOf(clusterconfig.Node{Runtime: runtime, OCIRuntime: "runsc"}, sandboxes); (err == nil) != slices.Contains(want, "runsc") {
			t.Errorf("runsc on %s: %v", runtime, err)
		}
	}
	old := nodespec.Manifest{Runtimes: []string{"containerd"}, Components: []nodespec.ComponentRecord{{Name: "runc"}}}
	if _, err := RunsOf(clusterconfig.Node{Runtime: "containerd", OCIRuntime: "crun"}, old); err == nil || !strings.Contains(err.Error(), "crun") {
		t.Errorf("an image without crun: %v", err)
	}
}
