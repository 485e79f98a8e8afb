package build

import (
	"archive/tar"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/tarstream"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// store builds the layer that holds the preloaded images in a container runtime's on-disk format.
// It unpacks them in a container of the given base image, which must include that runtime.
func (b *builder) store(ctx context.Context, runtime cri.Runtime, under v1.Image, images []clusterImage) (*fileLayer, error) {
	config, err := under.ConfigName()
	if err != nil {
		return nil, err
	}
	inputs := struct {
		Script, Under string
		Images        []nodespec.ImageRecord
		Pinned        []bool
	}{Script: runtime.Store.Fill, Under: config.String()}
	images = stored(runtime, images)
	for _, img := range images {
		inputs.Images, inputs.Pinned = append(inputs.Images, img.record), append(inputs.Pinned, img.spec.Pinned)
	}
	dir, err := b.step(ctx, nodeimage.StoreStep(runtime.Name), inputs, func(dir string) error { return b.fillStore(ctx, dir, runtime, under, images) })
	if err != nil {
		return nil, err
	}
	return openLayer(dir)
}

// stored returns the images to preload for a container runtime.
func stored(runtime cri.Runtime, images []clusterImage) []clusterImage {
	return xslices.Filter(images, func(img clusterImage) bool { return isStored(runtime, img, images) })
}

// isStored reports whether a runtime preloads img. CRI-O omits the images that tests use as image
// volumes, because it cannot mount a preloaded image, even after pulling it again ("layer not known",
// github.com/containers/storage/issues/1864). It also omits the test images with the same base layer:
// on overlayfs, a volume with a preloaded layer exceeds the kernel's limit of two stacked overlays.
func isStored(runtime cri.Runtime, img clusterImage, all []clusterImage) bool {
	if !runtime.Store.InPlace || img.spec.Pinned {
		return true
	}
	blocksMount := func(other clusterImage) bool { return other.spec.Mounted && img.hasBaseOf(other) }
	return !img.spec.Mounted && !slices.ContainsFunc(all, blocksMount)
}

// hasBaseOf reports whether two images have the same first layer, without which they share none.
func (c *clusterImage) hasBaseOf(other clusterImage) bool {
	return len(c.layers) > 0 && len(other.layers) > 0 && c.layers[0].meta.DiffID == other.layers[0].meta.DiffID
}

func (b *builder) fillStore(ctx context.Context, dir string, runtime cri.Runtime, under v1.Image, images []clusterImage) error {
	layout, err := layoutOf(images)
	if err != nil {
		return err
	}
	var pinned []string
	for _, img := range images {
		if img.spec.Pinned {
			pinned = append(pinned, img.spec.Ref)
		}
	}
	run := SandboxRun{
		Name: nodeimage.StoreStep(runtime.Name), Image: under, System: true,
		Args:    append([]string{"sh", "-euc", runtime.Store.Fill, "sh"}, pinned...),
		Env:     []string{"PATH=" + nodePath},
		Inputs:  map[string]func(io.Writer) error{"/images": tarOf(layout.write)},
		Volumes: runtime.Volumes, KeepOwners: true,
	}
	return b.sandboxRun(ctx, run, runtime.StateDir, func(r io.Reader) error {
		return writeLayer(dir, func(w *layerWriter) { w.fail(storeLayer(w, runtime, r)) })
	})
}

// storeLayer copies a runtime's state from a tar stream to its directory under StoreDir, preserving
// owners, modes and extended attributes.
func storeLayer(w *layerWriter, runtime cri.Runtime, r io.Reader) error {
	inStore := func(name string) (string, bool) {
		_, rest, _ := strings.Cut(strings.Trim(strings.TrimPrefix(name, "./"), "/"), "/")
		listed := slices.ContainsFunc(runtime.Store.Parts, func(part string) bool { return strings.HasPrefix(rest+"/", part+"/") })
		isQuotaDevice := strings.HasSuffix(rest, "/backingFsBlockDev") // storage drivers create it on XFS
		return rest, listed && !isQuotaDevice && !strings.Contains(rest, "/ingest/")
	}
	prefix := strings.Trim(nodeimage.StoreFolder(runtime.Name), "/")
	w.dir(prefix, 0o755)
	return tarstream.Drain(r, func(h *tar.Header, r io.Reader) error {
		rest, ok := inStore(h.Name)
		if !ok {
			return nil
		}
		if h.Typeflag == tar.TypeLink {
			target, ok := inStore(h.Linkname)
			if !ok {
				return fmt.Errorf("reading the image store: %s is a hard link to %s, which is outside the store", h.Name, h.Linkname)
			}
			h.Linkname = prefix + "/" + target
		}
		w.entry(h, prefix+"/"+rest, r)
		return w.err
	})
}
