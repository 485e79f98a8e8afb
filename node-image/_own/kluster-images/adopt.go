package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"go.podman.io/image/v5/manifest"
	"go.podman.io/storage"
	"go.podman.io/storage/pkg/archive"
)

// adoption is runtimestore.Adoption in kluster, which describes the fields.
type adoption struct {
	Store, Immutable, HardLinks string
	Images                      []adoptedImage
}

type adoptedImage struct {
	Names  []string
	Config []byte
	Dirs   []string
}

// largestCopy is the size up to which a layer is not shared. A pod with a user namespace needs an ID-mapped
// mount of its layers, which does not follow a symlink, and every pod needs the pause image.
const largestCopy = 8 << 20

// adopt creates a store whose images keep their IDs, and whose layers share their files with another runtime.
func adopt(ctx context.Context, stdin io.Reader) error {
	var a adoption
	if err := json.NewDecoder(stdin).Decode(&a); err != nil {
		return fmt.Errorf("reading the request: %w", err)
	}

	runRoot, err := os.MkdirTemp("/run", "kluster-images-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(runRoot)

	store, err := storage.GetStore(storage.StoreOptions{
		GraphRoot: a.Store, RunRoot: runRoot,
		GraphDriverName: "overlay", GraphDriverOptions: []string{"overlay.skip_mount_home=true"},
	})
	if err != nil {
		return fmt.Errorf("creating the store: %w", err)
	}

	err = a.addImages(ctx, store)
	_, shutdownErr := store.Shutdown(false)
	return errors.Join(err, shutdownErr)
}

func (a adoption) addImages(ctx context.Context, store storage.Store) error {
	for _, image := range a.Images {
		if err := a.addImage(ctx, store, image); err != nil {
			return fmt.Errorf("image %s: %w", image.Names[0], err)
		}
	}
	return nil
}

func (a adoption) addImage(ctx context.Context, store storage.Store, image adoptedImage) error {
	var config ocispec.Image
	if err := json.Unmarshal(image.Config, &config); err != nil {
		return err
	}

	var top string
	var layers []ocispec.Descriptor
	for i, diffID := range config.RootFS.DiffIDs {
		layer, err := a.addLayer(ctx, store, top, diffID, image.Dirs[i])
		if err != nil {
			return fmt.Errorf("layer %s: %w", diffID, err)
		}
		top = layer.ID
		layers = append(layers, ocispec.Descriptor{
			MediaType: ocispec.MediaTypeImageLayer, Digest: diffID, Size: layer.UncompressedSize,
		})
	}

	id := digest.FromBytes(image.Config)
	descriptor := ocispec.Descriptor{MediaType: ocispec.MediaTypeImageConfig, Digest: id, Size: int64(len(image.Config))}
	text, err := manifest.OCI1FromComponents(descriptor, layers).Serialize()
	if err != nil {
		return err
	}

	_, err = store.CreateImage(id.Encoded(), image.Names, top, "", &storage.ImageOptions{
		BigData: []storage.ImageBigDataOption{
			{Key: id.String(), Data: image.Config, Digest: id},
			{Key: storage.ImageDigestBigDataKey, Data: text, Digest: digest.FromBytes(text)},
		},
	})
	return err
}

// addLayer first unpacks a copy of the layer, so that the store records its files as after a pull.
func (a adoption) addLayer(
	ctx context.Context, store storage.Store, parent string, diffID digest.Digest, dir string,
) (*storage.Layer, error) {
	id := layerID(parent, diffID)
	if store.Exists(id) {
		return store.Layer(id)
	}

	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return nil, err
	}
	files, err := archive.TarWithOptions(dir, &archive.TarOptions{WhiteoutFormat: archive.OverlayWhiteoutFormat})
	if err != nil {
		return nil, err
	}
	defer files.Close()

	// The store accepts the given digests, which a layer that is packed again does not have.
	options := &storage.LayerOptions{OriginalDigest: diffID, UncompressedDigest: diffID}
	layer, _, err := store.PutLayer(id, parent, nil, "", false, options, files)
	if err != nil {
		return nil, err
	}
	if layer.UncompressedSize > largestCopy {
		err = a.share(ctx, id, dir)
	}
	return layer, errors.Join(err, ctx.Err())
}

// share replaces the store's copy of a layer with a symlink. The other runtime may delete its layer, unless
// that is immutable, so the symlink points to hard links. If they cannot be created, the copy stays.
func (a adoption) share(ctx context.Context, id, dir string) error {
	if !strings.Contains(dir, a.Immutable) {
		links := filepath.Join(a.HardLinks, id)
		if err := errors.Join(os.RemoveAll(links), os.MkdirAll(a.HardLinks, 0o700)); err != nil {
			return err
		}
		if exec.CommandContext(ctx, "cp", "--archive", "--link", dir, links).Run() != nil {
			return os.RemoveAll(links)
		}
		dir = links
	}

	own := filepath.Join(a.Store, "overlay", id, "diff")
	if err := os.RemoveAll(own); err != nil {
		return err
	}
	return os.Symlink(dir, own)
}
