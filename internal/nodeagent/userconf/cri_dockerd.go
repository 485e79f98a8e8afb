package userconf

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	// criDockerdFlagsFile is an EnvironmentFile of cri-docker.service.
	criDockerdFlagsFile = "/run/kluster/cri-docker/flags"
	pinFlag             = "--pinned-images"
)

// preloadedRepositories is Docker Engine's list of the preloaded images' names.
var preloadedRepositories = path.Join(nodespec.StoreDir, cri.CRIDockerd, "image/overlay2/repositories.json")

// PrepareCRIDockerd writes the flags for the next start of cri-dockerd, which keep a prune from removing the
// preloaded images. usage is the output of "cri-dockerd --help": old releases and local builds may lack the flag.
func PrepareCRIDockerd(root, usage string) error {
	if !strings.Contains(usage, pinFlag) || !files.Exists(root+preloadedRepositories) {
		return files.Write(root+criDockerdFlagsFile, nil, 0o644)
	}

	var store struct{ Repositories map[string]map[string]string }
	if err := files.ReadJSON(root+preloadedRepositories, &store); err != nil {
		return err
	}

	// Whole repositories also cover the tags that an upgrade brings.
	repositories := strings.Join(slices.Sorted(maps.Keys(store.Repositories)), ",")
	return files.Write(root+criDockerdFlagsFile, []byte("KLUSTER_FLAGS="+pinFlag+"="+repositories+"\n"), 0o644)
}
