package change

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// This file keeps documents on all control plane nodes, because the API may be down during a change.
// Resets, diffs and snapshots do not see them. doc.go describes the files.

const (
	recordFile   = "/var/lib/kubelet/kluster/change.json"
	baselineFile = "/var/lib/kubelet/kluster/workloads.json"
	// copySuffix marks a second copy, which is written last. A killed write damages only one of the two.
	copySuffix = ".copy"

	formatVersion = 1
	storeTimeout  = 30 * time.Second
)

// header starts each document. The newest copy counts, because a node may have been down or added since.
type header struct {
	Version int       `json:"version"`
	Written time.Time `json:"written"`
}

func (h header) head() header { return h }

// next returns the header of the following write, which is newer even if another host's clock is behind.
func (h header) next() header {
	written := time.Now()
	if !written.After(h.Written) {
		written = h.Written.Add(time.Millisecond)
	}
	return header{Version: formatVersion, Written: written}
}

type document interface{ head() header }

// readNewest returns the zero document if no node has one. One readable node is enough, so that a broken
// one can be removed.
func readNewest[T document](ctx context.Context, c *Change, file string) (T, error) {
	type result struct {
		document T
		err      error
	}
	nodes := xslices.Filter(c.Machines, cluster.Node.IsControlPlane)
	results := xslices.ParallelMap(nodes, func(n cluster.Node) result {
		found, err := readCopy[T](ctx, n, file)
		return result{found, err}
	})

	var newest T
	var errs []error
	for i, r := range results {
		if r.err != nil && nodes[i].IsRunning() {
			errs = append(errs, fmt.Errorf("reading %s on node %s: %w", file, nodes[i].Name, r.err))
		}
		if r.document.head().Written.After(newest.head().Written) {
			newest = r.document
		}
	}
	if len(errs) > 0 && len(errs) == len(xslices.Filter(nodes, cluster.Node.IsRunning)) {
		return newest, errs[0]
	}
	if version := newest.head().Version; version > formatVersion {
		err := fmt.Errorf("%s in cluster %q has format version %d, which is not supported", file, c.Name, version)
		return newest, cluster.PreconditionError(err, "use the newer kluster that changed the cluster")
	}
	return newest, nil
}

func readCopy[T document](ctx context.Context, n cluster.Node, file string) (T, error) {
	var none T
	for _, name := range []string{file, file + copySuffix} {
		data, err := n.ReadFile(ctx, name)
		if errors.Is(err, provider.ErrNotFound) {
			return none, nil
		}
		if err != nil {
			return none, err
		}

		var found T
		if json.Unmarshal(data, &found) == nil {
			return found, nil
		}
	}
	return none, nil
}

// write also works after an interrupt, so that a rollback can record what it has done.
func (c *Change) write(ctx context.Context, file string, content document) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
	defer cancel()
	machines, err := cluster.Machines(ctx, c.Env, c.Name) // the command may have removed a node
	if err != nil {
		return err
	}

	data := encode.JSON(content)
	first := nodespec.File{Path: file, Mode: 0o600, Data: data}
	second := nodespec.File{Path: file + copySuffix, Mode: 0o600, Data: data}
	nodes := xslices.Filter(xslices.Filter(machines, cluster.Node.IsControlPlane), cluster.Node.IsRunning)
	return xslices.Parallel(ctx, nodes, func(ctx context.Context, n cluster.Node) error {
		if err := n.PutFiles(ctx, first, second); err != nil {
			return fmt.Errorf("writing %s on node %s: %w", file, n.Name, err)
		}
		return nil
	})
}
