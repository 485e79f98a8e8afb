package load

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"sync"

	"github.com/opencontainers/go-digest"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// loadedDir has a file for each load, so that concurrent loads do not overwrite each other.
const loadedDir = "/var/lib/kubelet/kluster/loaded"

// RecordLoaded notes in nodes that kluster has loaded some images. A swap pulls all others.
func RecordLoaded(ctx context.Context, nodes []cluster.Node, names []string) error {
	if len(names) == 0 {
		return nil
	}
	file := recordOf(loadedDir, names)
	return xslices.Parallel(ctx, nodes, func(ctx context.Context, n cluster.Node) error {
		if err := n.PutFiles(ctx, file); err != nil {
			return fmt.Errorf("recording the loaded images on %s: %w", n.Name, err)
		}
		return nil
	})
}

// Loaded returns the fully qualified names of the images that kluster has loaded into any of the nodes.
func Loaded(ctx context.Context, nodes []cluster.Node) (sets.Set[string], error) {
	var mu sync.Mutex
	all := sets.New[string]()
	err := xslices.Parallel(ctx, nodes, func(ctx context.Context, n cluster.Node) error {
		names, _, err := readRecords(ctx, n, loadedDir)
		if err != nil {
			return fmt.Errorf("reading which images were loaded into %s: %w", n.Name, err)
		}
		mu.Lock()
		defer mu.Unlock()
		all.Insert(names...)
		return nil
	})
	return all, err
}

// record is the content of a file in loadedDir or missedDir.
type record struct {
	Version int      `json:"version"`
	Names   []string `json:"names"`
}

const recordVersion = 1

func namesIn(src imagestream.Source) []string {
	return xslices.FlatMap(src.Images(), func(img *imagestream.Image) []string { return img.Names })
}

func recordOf(dir string, names []string) nodespec.File {
	data := encode.JSON(record{Version: recordVersion, Names: names})
	return nodespec.File{Path: path.Join(dir, digest.FromBytes(data).Encoded()+".json"), Mode: 0o644, Data: data}
}

// readRecords returns the names in the records of a directory, and the paths of those records.
func readRecords(ctx context.Context, n cluster.Node, dir string) (names, paths []string, err error) {
	files, err := n.ReadTree(ctx, dir)
	if errors.Is(err, provider.ErrNotFound) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}

	for _, file := range files {
		var one record
		if err := json.Unmarshal(file.Data, &one); err != nil {
			return nil, nil, fmt.Errorf("parsing %s: %w", file.Path, err)
		}
		if one.Version != recordVersion {
			return nil, nil, fmt.Errorf("%s has version %d, which needs a newer kluster", file.Path, one.Version)
		}
		names = append(names, one.Names...)
		paths = append(paths, file.Path)
	}
	return xslices.Distinct(names), paths, nil
}
