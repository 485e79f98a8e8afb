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

// fileDigests holds the files that a kustomization's last build has read. While they are unchanged, another
// build would read the same ones.
type fileDigests map[string]string

// kustomizationFiles returns a kustomization's local files. It builds only after one has changed, because
// every lease asks, and a build may fetch remote bases.
func kustomizationFiles(ctx context.Context, cacheDir, dir string) ([]string, error) {
	temp, err := cache.TempDir(cacheDir)
	if err != nil {
		return nil, err
	}
	cached := filepath.Join(temp, cache.OutputName("kustomization", dir))

	var known fileDigests
	text, _ := os.ReadFile(cached) // without it, the build runs
	if json.Unmarshal(text, &known) == nil {
		files := slices.Sorted(maps.Keys(known))
		if maps.Equal(known, digestsOf(files)) {
			return files, nil
		}
	}

	m, err := readKustomization(ctx, dir)
	if err != nil {
		return nil, err
	}
	return m.files, atomicwriter.WriteFile(cached, encode.JSON(digestsOf(m.files)), 0o600)
}

func digestsOf(files []string) fileDigests {
	digests := fileDigests{}
	for _, file := range files {
		digests[file], _ = nodeimage.DigestFile(file) // a missing file differs too
	}
	return digests
}
