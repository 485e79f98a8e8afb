package runtimestore

import (
	"bytes"
	"context"
	"fmt"
	"path"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// adoptedStores is on a volume, so that a runtime can mount its layers.
const adoptedStores = "/var/lib/kubelet/kluster/stores"

// Adoption is the input of cri.Store.AdoptCommand.
type Adoption struct {
	// Store is the directory to create.
	Store string
	// Immutable is a part of the path of each layer that its runtime never deletes.
	Immutable string
	// HardLinks is a directory on the file system of the other layers.
	HardLinks string
	Images    []AdoptedImage
}

// AdoptedImage is an image whose layers are unpacked.
type AdoptedImage struct {
	Names  []string
	Config []byte
	// Dirs has the layers, from the base layer up.
	Dirs []string
}

// adoptScript moves the store into place only when it is complete. $1 is the store, and $2 the symlink to it.
const adoptScript = `
set -e
store=$1 link=$2
shift 2
rm -rf "$store" "$store.new"
"$@"
mv -T "$store.new" "$store"
ln -sfn "$store" "$link"
`

// ShareStock makes the stock images of a running runtime the preloaded images of another one, unless that has
// some. The images keep their IDs, and take almost no space.
func (s Store) ShareStock(ctx context.Context, with cri.Runtime, catalog *nodeimage.Catalog) error {
	link := nodeimage.StoreFolder(with.Name)
	if s.Node.Run(ctx, "test", "-d", link) == nil {
		return nil
	}

	images, err := s.stockImages(ctx, catalog)
	if err != nil {
		return err
	}
	adopted, err := s.openAll(ctx, images)
	if err != nil {
		return err
	}

	store := path.Join(adoptedStores, with.Name)
	request := Adoption{
		Store: store + ".new", Immutable: nodespec.StoreDir,
		HardLinks: path.Join(s.Runtime.Volumes[0], "kluster-layers"), Images: adopted,
	}
	args := append([]string{store, link}, with.Store.AdoptCommand...)
	cmd := provider.Command{Args: args, Stdin: bytes.NewReader(encode.JSON(request))}
	return s.Node.Script(ctx, adoptScript, cmd)
}

func (s Store) openAll(ctx context.Context, images []imagestream.Listed) ([]AdoptedImage, error) {
	return xslices.Collect(ctx, images, func(ctx context.Context, image imagestream.Listed) (AdoptedImage, error) {
		content, err := s.Open(ctx, image.ID)
		if err != nil {
			return AdoptedImage{}, fmt.Errorf("image %s: %w", image.Tags[0], err)
		}
		dirs := xslices.Map(content.Layers, func(l Layer) string { return l.dir })
		return AdoptedImage{Names: image.Tags, Config: content.text, Dirs: dirs}, nil
	})
}

// stockImages returns the stock images with their stock tags. It leaves out the images that tests mount,
// because CRI-O cannot mount a preloaded image.
func (s Store) stockImages(ctx context.Context, catalog *nodeimage.Catalog) ([]imagestream.Listed, error) {
	held, err := s.List(ctx)
	if err != nil {
		return nil, err
	}
	stock, err := s.Stock(ctx)
	if err != nil {
		return nil, err
	}

	isMounted := map[string]bool{}
	for _, image := range catalog.Images {
		isMounted[nodeimage.ShortName(image.Ref)] = image.Mounted
	}
	images := Without(held.Images, func(tag, id string) bool {
		return !stock.Includes(tag, id) || isMounted[nodeimage.ShortName(tag)]
	})
	return xslices.Filter(images, func(image imagestream.Listed) bool { return len(image.Tags) > 0 }), nil
}
