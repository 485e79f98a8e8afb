package userconf

import (
	"os"
	"testing"

	"github.com/kluster-project/kluster/internal/nodeagent/files"
)

func TestPrepareCRIDockerd(t *testing.T) {
	const repositories = `{"Repositories": {"registry.k8s.io/pause": {"registry.k8s.io/pause:3.10": "sha256:1"}, "rancher/x": {}}}`
	root := t.TempDir()
	if err := files.Write(root+preloadedRepositories, []byte(repositories), 0o644); err != nil {
		t.Fatal(err)
	}

	// The binary changes between two starts, as after "kluster component set".
	for _, start := range []struct{ usage, want string }{
		{"  --pinned-images strings\n", "KLUSTER_FLAGS=--pinned-images=rancher/x,registry.k8s.io/pause\n"},
		{"  --pod-infra-container-image string\n", ""},
	} {
		if err := PrepareCRIDockerd(root, start.usage); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(root + criDockerdFlagsFile); err != nil || string(got) != start.want {
			t.Errorf("with the usage %q: got %q, %v; want %q", start.usage, got, err, start.want)
		}
	}
}
