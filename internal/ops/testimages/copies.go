package testimages

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/load/runtimestore"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/node-image/cache"
)

// copiedImages returns the test images that a swap or "node add" has copied, keyed by node name. A
// copy has another ID, so it cannot be verified as upstream's image. A user's own build under the
// same name is not a copy, and must not be replaced.
func copiedImages(ctx context.Context, env *cluster.Env, c conformance) (map[string][]string, error) {
	refs := notPreloaded(placedImages(c.wanted, c.held), c.preloaded())
	copies := map[string][]string{}
	if len(refs) == 0 {
		return copies, nil
	}
	originals, err := originalImages(ctx, env, c.facts.Kubernetes, refs)
	if err != nil {
		return nil, err
	}
	for _, n := range xslices.Filter(c.nodes, cluster.Node.RunsContainers) {
		for _, original := range originals {
			ref := original.Names[0]
			at := slices.IndexFunc(c.held[n.Name], tagged(ref))
			if at < 0 || c.held[n.Name][at].ID == original.ID.String() {
				continue
			}
			config, err := configOf(ctx, n, c.held[n.Name][at].ID)
			if err != nil {
				return nil, fmt.Errorf("inspecting %s on node %s: %w", ref, n.Name, err)
			}
			if differsOnlyInLayers(config, original.Config) {
				copies[n.Name] = append(copies[n.Name], ref)
			}
		}
	}
	return copies, nil
}

// originalImages returns the named test images as kluster loads them.
func originalImages(ctx context.Context, env *cluster.Env, kubernetes string, refs []string) ([]*imagestream.Image, error) {
	release, err := cache.UseCache(ctx, env.CacheDir)
	if err != nil {
		return nil, err
	}
	defer release()
	archive, err := nodeimages.BuildArchive(ctx, env, kubernetes, refs, status.Discard)
	if err != nil {
		return nil, err
	}
	source, err := archive.Source(ctx)
	if err != nil {
		return nil, err
	}
	return source.Images(), nil
}

func configOf(ctx context.Context, n cluster.Node, id string) ([]byte, error) {
	runtime, err := n.Runtime(ctx)
	if err != nil {
		return nil, err
	}
	image, err := runtimestore.Store{Node: n, Runtime: runtime}.Open(ctx, id)
	if err != nil {
		return nil, err
	}
	return image.Config(nil), nil
}

// differsOnlyInLayers compares two image configs. Another build differs at least in its time or history.
func differsOnlyInLayers(a, b []byte) bool {
	first, firstErr := v1.ParseConfigFile(bytes.NewReader(a))
	second, secondErr := v1.ParseConfigFile(bytes.NewReader(b))
	if firstErr != nil || secondErr != nil {
		return false
	}
	first.RootFS = second.RootFS
	return reflect.DeepEqual(first, second)
}
