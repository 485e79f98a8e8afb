package addon

import (
	"context"

	"github.com/kluster-project/kluster/internal/addons"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/node-image/build"
)

// The cache must be in use (cache.UseCache) while these functions run.

// addonFiles reads manifests: for each of files those that it names.
func (m *Manager) addonFiles(ctx context.Context, files []addons.File, step status.Step) ([][][]byte, error) {
	opts, err := images.New(m.Manager).BuildOptions(ctx, step)
	if err != nil {
		return nil, err
	}
	return build.ModuleFiles(ctx, moduleFilesOf(files), opts)
}

func moduleFilesOf(files []addons.File) []build.ModuleFile {
	var out []build.ModuleFile
	for _, f := range files {
		out = append(out, build.ModuleFile(f))
	}
	return out
}

// addonImages gives container images by their whole names ("registry.k8s.io/a/b:v1").
func (m *Manager) addonImages(ctx context.Context, refs []string, step status.Step) (*build.Archive, error) {
	opts, err := images.New(m.Manager).BuildOptions(ctx, step)
	if err != nil {
		return nil, err
	}
	return build.OnDemand(ctx, refs, opts)
}
