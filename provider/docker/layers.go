package docker

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/image"

	"github.com/kluster-project/kluster/provider"
)

// userSpaceDrivers are the storage drivers that serve a container's files from a user-space
// process.
//
// Stacking overlayfs on such a driver can deadlock the host. During a directory copy-up, the kernel
// holds the disk's rename lock and opens the lower directory, which calls into the FUSE process.
// That process may itself be waiting for the same lock. With Docker 20.10 and fuse-overlayfs, runc
// then hangs in ovl_copy_up_one (via fuse_dir_open) and fuse-overlayfs in renameat2.
//
// These drivers are also slow, and containers do not share the page cache, so each node keeps its
// own copy of a binary in memory.
var userSpaceDrivers = []string{"fuse-overlayfs"}

// layerBinds returns bind mounts for spec.LayerMounts, to bypass a user-space storage driver.
func (p *Provider) layerBinds(ctx context.Context, spec provider.NodeSpec) ([]string, error) {
	if len(spec.LayerMounts) == 0 {
		return nil, nil
	}
	held, err := p.api.ImageInspect(ctx, spec.Image)
	if err != nil {
		return nil, fmt.Errorf("looking up the layers of image %q: %w", spec.Image, explain(err))
	}
	// The containerd image store also reports a driver name, but no directories.
	if !slices.Contains(userSpaceDrivers, held.GraphDriver.Name) || held.GraphDriver.Data["UpperDir"] == "" {
		return nil, nil
	}
	var binds []string
	for _, at := range slices.Sorted(maps.Keys(spec.LayerMounts)) {
		dir, err := layerDir(held, spec.LayerMounts[at])
		if err != nil {
			return nil, fmt.Errorf("image %q: %w", spec.Image, err)
		}
		binds = append(binds, path.Join(dir, at)+":"+at+":ro")
	}
	return binds, nil
}

// layerDir returns the directory in which Docker stores a layer. Docker lists an image's layers
// starting with the base layer, but lists their directories in the opposite order.
func layerDir(held image.InspectResponse, diffID string) (string, error) {
	dirs := []string{held.GraphDriver.Data["UpperDir"]}
	if lower := held.GraphDriver.Data["LowerDir"]; lower != "" {
		dirs = append(dirs, strings.Split(lower, ":")...)
	}
	i := slices.Index(held.RootFS.Layers, diffID)
	if i < 0 {
		return "", fmt.Errorf("image has no layer %s", diffID)
	}
	if len(dirs) != len(held.RootFS.Layers) {
		return "", fmt.Errorf("image has %d layers, but Docker reports %d layer directories", len(held.RootFS.Layers), len(dirs))
	}
	return dirs[len(dirs)-1-i], nil
}
