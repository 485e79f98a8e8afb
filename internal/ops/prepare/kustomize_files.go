package prepare

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/moby/sys/atomicwriter"

	"github.com/kluster-project/kluster/internal/base/encode"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// lastBuild is what a kustomization's last build has read. While that is unchanged, another build would
// read the same files.
type lastBuild struct {
	Digests map[string]string // by file
	Links   map[string]string // see manifest.links
}

func (b lastBuild) files() []string { return slices.Sorted(maps.Keys(b.Digests)) }

func (b lastBuild) isCurrent() bool {
	for link, target := range b.Links {
		if now, _ := filepath.EvalSymlinks(link); now != target { // a missing link differs too
			return false
		}
	}
	return len(b.Digests) > 0 && maps.Equal(b.Digests, digestsOf(b.files()))
}

// kustomizationFiles returns a kustomization's local files. It builds only after one has changed, because
// every lease asks, and a build may fetch remote bases.
func kustomizationFiles(ctx context.Context, cacheDir, dir string) ([]string, error) {
	temp, err := cache.TempDir(cacheDir)
	if err != nil {
		return nil, err
	}
	cached := filepath.Join(temp, cache.OutputName("kustomization", dir))

	var last lastBuild
	text, _ := os.ReadFile(cached) // without it, the build runs
	if json.Unmarshal(text, &last) == nil && last.isCurrent() {
		return last.files(), nil
	}

	m, err := readKustomization(ctx, dir)
	if err != nil {
		return nil, err
	}
	last = lastBuild{Digests: digestsOf(m.files), Links: m.links}
	return m.files, atomicwriter.WriteFile(cached, encode.JSON(last), 0o600)
}

func digestsOf(files []string) map[string]string {
	digests := map[string]string{}
	for _, file := range files {
		digests[file], _ = nodeimage.DigestFile(file) // a missing file differs too
	}
	return digests
}
