package docker

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/system"
	"github.com/opencontainers/go-digest"
	"github.com/vbatts/tar-split/tar/storage"

	"github.com/kluster-project/kluster/internal/base/splice"
	"github.com/kluster-project/kluster/provider"
)

// diskImage is an image read directly from Docker's data root. The data root holds the image
// config, a directory for each layer, and the tar-split metadata needed to rebuild each layer's tar
// file. Reading these is faster than "docker save", which reads every layer. Before Docker 25,
// "docker save" also writes the whole image to a temporary directory before it sends the first
// byte.
//
// All of Docker's classic storage drivers use this layout. kluster never writes to the data root.
type diskImage struct {
	config []byte
	layers []*diskLayer
}

// diskLayer is an unpacked layer in Docker's data root.
type diskLayer struct {
	provider.ImageLayer
	dir string
	// recipe is the path of the tar-split file, which records the tar headers and file order of the
	// layer.
	recipe string
	parts  []diskPart // set only for the layers that the caller requested
}

// openDisk opens an image in Docker's data root. An error means that the store is unreadable or has
// a different layout; the image itself may be fine.
func openDisk(info system.Info, held image.InspectResponse, wanted map[string]bool) (*diskImage, error) {
	store := filepath.Join(info.DockerRootDir, "image", held.GraphDriver.Name)
	hex, ok := strings.CutPrefix(held.ID, digestPrefix)
	if !ok {
		return nil, fmt.Errorf("unexpected image ID %q", held.ID)
	}
	d := &diskImage{}
	var err error
	if d.config, err = os.ReadFile(filepath.Join(store, "imagedb", "content", "sha256", hex)); err != nil {
		return nil, err
	}
	if digest.FromBytes(d.config).String() != held.ID {
		return nil, errors.New("image config does not match the image ID")
	}
	chain := ""
	for _, diffID := range held.RootFS.Layers {
		chain = chainID(chain, diffID)
		l := &diskLayer{
			ImageLayer: plainLayer(diffID),
			recipe:     filepath.Join(store, "layerdb", "sha256", strings.TrimPrefix(chain, digestPrefix), "tar-split.json.gz"),
		}
		if l.dir, err = layerDir(held, diffID); err != nil {
			return nil, err
		}
		if err := l.scan(wanted[diffID]); err != nil {
			return nil, fmt.Errorf("layer %s: %w", diffID, err)
		}
		d.layers = append(d.layers, l)
	}
	return d, nil
}

const digestPrefix = "sha256:"

// scan computes the size of the layer's tar file from its tar-split metadata. If the wanted flag is
// set, scan also fills l.parts and checks that every file exists and has the recorded size.
func (l *diskLayer) scan(wanted bool) error {
	err := l.withRecipe(func(entry *storage.Entry) {
		l.Size += entry.Size
		if entry.Type == storage.SegmentType {
			l.Size += int64(len(entry.Payload))
		}
		if wanted {
			l.add(entry)
		}
	})
	if err != nil {
		return err
	}
	dir, err := os.OpenRoot(l.dir)
	if err != nil {
		return err
	}
	defer dir.Close()
	for _, p := range l.parts {
		if p.file == "" {
			continue
		}
		info, err := dir.Lstat(p.file)
		if err == nil {
			err = p.check(info)
		}
		if err == nil && os.Geteuid() != 0 { // a non-root user may be able to stat a file but not read it
			err = readable(dir, p.file)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func readable(dir *os.Root, name string) error {
	f, err := dir.Open(name)
	if err != nil {
		return err
	}
	return f.Close()
}

// withRecipe calls the given function for each entry in the layer's tar-split file.
func (l *diskLayer) withRecipe(do func(entry *storage.Entry)) error {
	f, err := os.Open(l.recipe)
	if err != nil {
		return err
	}
	defer f.Close()
	text, err := gzip.NewReader(f)
	if err != nil {
		return fmt.Errorf("%s: %w", l.recipe, err)
	}
	for entries := storage.NewJSONUnpacker(text); ; {
		entry, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("%s: %w", l.recipe, err)
		}
		do(entry)
	}
}

// read calls the put callback for each requested layer. It starts with the base layer, so that the
// caller can apply each layer as it arrives.
func (d *diskImage) read(ctx context.Context, wanted map[string]bool, put func(provider.ImageLayer, io.Reader) error) error {
	had := map[string]bool{}
	for _, l := range d.layers {
		if had[l.DiffID] || !wanted[l.DiffID] {
			continue
		}
		had[l.DiffID] = true
		if err := l.read(ctx, put); err != nil {
			return fmt.Errorf("layer %s in %s: %w", l.DiffID, l.dir, err)
		}
	}
	return nil
}

func (l *diskLayer) read(ctx context.Context, put func(provider.ImageLayer, io.Reader) error) error {
	r := splice.NewReader(ctx, l.pieces(ctx), nil)
	defer r.Close()
	return put(l.ImageLayer, checkLayer(r, l.ImageLayer))
}

// Layer implements provider.ImageFiles.
func (d *diskImage) Layer(ctx context.Context, diffID string) splice.Seq {
	for _, l := range d.layers {
		if l.DiffID == diffID && l.parts != nil {
			return l.pieces(ctx)
		}
	}
	return splice.Fail(fmt.Errorf("layer %s was not opened", diffID))
}

// Content implements provider.ImageFiles.
func (d *diskImage) Content() provider.ImageContent {
	c := provider.ImageContent{Config: d.config}
	for _, l := range d.layers {
		c.Layers = append(c.Layers, l.ImageLayer)
	}
	return c
}

// disk opens an image in Docker's data root. It requires a local daemon that uses the classic image
// store.
func (p *Provider) disk(info system.Info, held image.InspectResponse, wanted map[string]bool) (*diskImage, error) {
	if !p.endpoint.local() || containerdStore(info) {
		return nil, errors.New("the Docker daemon is remote or uses the containerd image store")
	}
	return openDisk(info, held, wanted)
}
