package addon

import (
	"context"

	"github.com/kluster-project/kluster/internal/addon/addonspec"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/node-image/build"
)

// Callers must hold the cache (cache.UseCache) while these functions run.

// addonFiles returns the contents of the manifests that each entry of files matches.
func addonFiles(ctx context.Context, env *cluster.Env, files []addonspec.File, step status.Step) ([][][]byte, error) {
	opts, err := nodeimages.BuildOptions(ctx, env, step)
	if err != nil {
		return nil, err
	}
	return build.ModuleFiles(ctx, moduleFilesOf(files), opts)
}

func moduleFilesOf(files []addonspec.File) []build.ModuleFile {
	var out []build.ModuleFile
	for _, f := range files {
		out = append(out, build.ModuleFile(f))
	}
	return out
}

// addonImages returns an archive of the images with the given full references, such as
// "registry.k8s.io/a/b:v1".
func addonImages(ctx context.Context, env *cluster.Env, refs []string, step status.Step) (*build.Archive, error) {
	opts, err := nodeimages.BuildOptions(ctx, env, step)
	if err != nil {
		return nil, err
	}
	return build.OnDemand(ctx, refs, opts)
}
