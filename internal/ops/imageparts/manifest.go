package imageparts

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Manifest describes the software currently installed in a node. The node need not be running.
func Manifest(ctx context.Context, n cluster.Node) (nodespec.Manifest, error) {
	own, err := nodeimages.ManifestOf(provider.Image{Labels: n.Labels})
	if err != nil {
		return own, fmt.Errorf("image %q: %w", n.Image, err)
	}
	now, err := n.InstalledManifest(ctx)
	if errors.Is(err, provider.ErrNotFound) {
		return own, nil
	}
	return now, err
}

// With returns a copy of the first manifest, updated with components from the second. It replaces a
// component only if both manifests list it and match(name) is true.
func With(installed, from nodespec.Manifest, match func(component string) bool) nodespec.Manifest {
	installed.Components = slices.Clone(installed.Components)
	for i, own := range installed.Components {
		j := slices.IndexFunc(from.Components, func(c nodespec.ComponentRecord) bool { return c.Name == own.Name })
		if j >= 0 && match(own.Name) {
			installed.Components[i] = from.Components[j]
		}
	}
	return installed
}

// WriteManifest records what is installed in a node.
func WriteManifest(ctx context.Context, n cluster.Node, installed nodespec.Manifest) error {
	return n.PutFiles(ctx, nodespec.File{Path: nodespec.ManifestFile, Mode: 0o644, Data: encode.JSON(installed)})
}
