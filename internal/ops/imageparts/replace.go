package imageparts

import (
	"context"
	_ "embed" // for the scripts

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// beforeDir holds a backup of the symlinks that [Replace] overwrote, until [Keep] or [Restore].
const beforeDir = partsDir + "/before"

var (
	//go:embed replace.sh
	replaceScript string
	//go:embed restore.sh
	restoreScript string
)

// Replace points a node's symlinks at the unpacked binaries, replacing the current binaries of the
// same names. Running processes are not affected.
func Replace(ctx context.Context, n cluster.Node, parts *nodeimages.Parts) error {
	return nodeOf(n).replace(ctx, beforeDir, parts)
}

func (n *node) replace(ctx context.Context, backup string, parts *nodeimages.Parts) error {
	return n.run(ctx, replaceScript, append([]string{backup}, xslices.Map(parts.Layers, layerDir)...)...)
}

// Restore undoes Replace. It works even if the process that called Replace was killed.
func Restore(ctx context.Context, n cluster.Node) error {
	return nodeOf(n).run(ctx, restoreScript, beforeDir)
}

// Keep makes the changes of Replace permanent and updates the node's list of installed software.
func Keep(ctx context.Context, n cluster.Node, installed nodespec.Manifest) error {
	if err := nodeOf(n).run(ctx, `rm -rf "$1"`, beforeDir); err != nil {
		return err
	}
	return writeManifest(ctx, n, installed)
}

func nodeOf(n cluster.Node) *node { return &node{Target: Target{Node: n}, env: n.Env} }
