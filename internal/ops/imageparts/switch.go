package imageparts

import (
	"context"
	"errors"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Switch is like Replace for a runtime swap, and also replaces the node's manifest. Until Commit, the node's
// agent undoes both when it boots or restores its runtime.
func Switch(ctx context.Context, n cluster.Node, parts *nodeimages.Parts, was, now nodespec.Manifest) error {
	if err := nodeOf(n).replace(ctx, nodespec.BeforeSwapDir, parts); err != nil {
		return err
	}
	backup := nodespec.File{Path: nodespec.BeforeSwapDir + nodespec.ManifestFile, Mode: 0o644, Data: encode.JSON(was)}
	if err := n.PutFiles(ctx, backup); err != nil {
		return err
	}
	return writeManifest(ctx, n, now)
}

// IsSwitching reports whether a node is between Switch and Commit.
func IsSwitching(ctx context.Context, n cluster.Node) (bool, error) {
	err := n.Env.Provider.Stat(ctx, n.ID, nodespec.BeforeSwapDir)
	if errors.Is(err, provider.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// Commit makes Switch permanent.
func Commit(ctx context.Context, n cluster.Node) error {
	// The rename is atomic, so that the agent never restores a part of the files.
	return nodeOf(n).run(ctx, `rm -rf "$1.done" && mv -T "$1" "$1.done" && rm -rf "$1.done"`, nodespec.BeforeSwapDir)
}
