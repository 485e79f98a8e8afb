// Package runtimestore reads container images from the container runtime of a node.
//
// Runtimes keep layers only as unpacked overlayfs directories. Packing a layer again yields the same
// files but another digest, so a copy of an image has another ID.
package runtimestore

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/provider"
)

// Store is the image store of one container runtime in a running node.
type Store struct {
	Node    cluster.Node
	Runtime cri.Runtime
}

// List returns the images and layers. The runtime must be running.
func (s Store) List(ctx context.Context) (imagestream.Held, error) {
	out, err := s.Node.Output(ctx, s.Runtime.InventoryCommand...)
	if err != nil {
		return imagestream.Held{}, fmt.Errorf("listing images on %s: %w", s.Node.Name, err)
	}
	held, err := imagestream.ParseInventory(out)
	if err != nil {
		return held, fmt.Errorf("listing images on %s: %w", s.Node.Name, err)
	}
	return held, nil
}

// read runs a script that can call the functions of cri.Runtime.ReadScript.
func (s Store) read(ctx context.Context, script string, args ...string) (string, error) {
	var out strings.Builder
	cmd := provider.Command{Args: args, Stdout: &out}
	err := s.Node.Script(ctx, s.Runtime.ReadScript()+script, cmd)
	return out.String(), err
}

// Image is the content of an image in a Store.
type Image struct {
	// Layers are ordered from the base layer up.
	Layers []Layer
	config map[string]json.RawMessage
	text   []byte // of the config
}

// Config returns the image's config for the diff IDs of its packed layers.
func (i *Image) Config(diffIDs []v1.Hash) []byte {
	config := maps.Clone(i.config)
	config["rootfs"] = encode.JSON(v1.RootFS{Type: "layers", DiffIDs: diffIDs})
	return encode.JSON(config)
}

// Open finds the config and the layers of an image. The runtime must be running.
func (s Store) Open(ctx context.Context, id string) (*Image, error) {
	text, err := s.read(ctx, `config "$1"`, digest.Digest(id).Encoded())
	if err != nil {
		return nil, fmt.Errorf("reading the image config: %w", err)
	}
	image := &Image{text: []byte(text)}
	if err := json.Unmarshal([]byte(text), &image.config); err != nil {
		return nil, fmt.Errorf("parsing the image config: %w", err)
	}
	var files v1.RootFS
	if err := json.Unmarshal(image.config["rootfs"], &files); err != nil {
		return nil, fmt.Errorf("parsing the image's layer list: %w", err)
	}
	image.Layers, err = s.findLayers(ctx, files.DiffIDs)
	if err != nil {
		return nil, fmt.Errorf("finding the image's layers: %w", err)
	}
	return image, nil
}

func (s Store) findLayers(ctx context.Context, diffIDs []v1.Hash) ([]Layer, error) {
	var layers []Layer
	var calls []string
	var chain, upTo string
	for _, id := range diffIDs {
		chain = imagestream.Chain(chain, id)
		upTo += " " + id.Hex
		layers = append(layers, Layer{Chain: chain, store: s})
		calls = append(calls, digest.Digest(chain).Encoded()+upTo)
	}
	out, err := s.read(ctx, `for call; do ls -d "$(layer $call)"; done`, calls...)
	if err != nil {
		return nil, err
	}
	dirs := strings.Fields(out)
	if len(dirs) != len(layers) {
		return nil, fmt.Errorf("%d of %d are unpacked", len(dirs), len(layers))
	}
	for i, dir := range dirs {
		layers[i].dir = dir
	}
	return layers, nil
}
