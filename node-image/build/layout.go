package build

import (
	"archive/tar"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kluster-project/kluster/internal/base/encode"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// ociLayout is an OCI image layout: an index and blobs.
type ociLayout struct {
	index  []byte
	docker []byte // manifest.json for "docker load"
	blobs  []blob
}

// blob is an OCI blob: either a layer on disk, or a manifest or config in memory.
type blob struct {
	hex  string // sha256 in hex
	path string // "" if the content is in data
	data []byte
}

func textBlob(data []byte) blob {
	return blob{hex: strings.TrimPrefix(nodeimage.DigestOf(data), "sha256:"), data: data}
}

// add adds blobs, skipping duplicates.
func (l *ociLayout) add(blobs ...blob) {
	for _, b := range blobs {
		if !slices.ContainsFunc(l.blobs, func(o blob) bool { return o.hex == b.hex }) {
			l.blobs = append(l.blobs, b)
		}
	}
}

// layoutOf returns an OCI layout of the images. Each is annotated with its name for containerd.
func layoutOf(images []clusterImage) (l ociLayout, err error) {
	index := v1.IndexManifest{SchemaVersion: 2, MediaType: types.OCIImageIndex}
	var entries []dockerEntry
	for _, img := range images {
		desc, entry, err := l.image(img)
		if err != nil {
			return l, fmt.Errorf("image %s: %w", img.spec.Ref, err)
		}
		index.Manifests, entries = append(index.Manifests, desc), append(entries, entry)
	}
	l.index, l.docker = encode.JSON(index), encode.JSON(entries)
	return l, nil
}

// dockerEntry is an image in the manifest.json that "docker load" reads.
type dockerEntry struct {
	Config   string
	RepoTags []string
	Layers   []string
}

// image adds an image's blobs and returns its entries for index.json and manifest.json.
func (l *ociLayout) image(img clusterImage) (desc v1.Descriptor, entry dockerEntry, err error) {
	config, err := img.image.RawConfigFile()
	if err != nil {
		return desc, entry, err
	}
	manifest, err := img.image.RawManifest()
	if err != nil {
		return desc, entry, err
	}
	entry = dockerEntry{Config: blobName(nodeimage.DigestOf(config)), RepoTags: []string{img.spec.Ref}}
	for _, layer := range img.layers {
		l.add(blob{hex: layer.meta.DiffID.Hex, path: layer.path})
		entry.Layers = append(entry.Layers, blobName(layer.meta.DiffID.String()))
	}
	l.add(textBlob(config), textBlob(manifest))
	desc = v1.Descriptor{Size: int64(len(manifest)), Annotations: map[string]string{imageName: img.spec.Ref}}
	desc.MediaType, err = img.image.MediaType()
	if err == nil {
		desc.Digest, err = img.image.Digest()
	}
	return desc, entry, err
}

func blobName(digest string) string { return "blobs/" + strings.Replace(digest, ":", "/", 1) }

// save writes the layout to dir. Layers are hard-linked from the cache instead of copied.
func (l ociLayout) save(dir string) error {
	if err := os.MkdirAll(filepath.Join(dir, "blobs", "sha256"), 0o755); err != nil {
		return err
	}
	files := map[string][]byte{indexFile: l.index, "oci-layout": []byte(layoutVersion)}
	if l.docker != nil {
		files["manifest.json"] = l.docker
	}
	for _, b := range l.blobs {
		name := blobName("sha256:" + b.hex)
		if b.path == "" {
			files[name] = b.data
		} else if err := os.Link(b.path, filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return nodeimage.WriteFiles(dir, files)
}

// write writes the layout as a tar stream.
func (l ociLayout) write(w *layerWriter) {
	w.text("oci-layout", 0o644, layoutVersion)
	w.text(indexFile, 0o644, string(l.index))
	if l.docker != nil {
		w.text("manifest.json", 0o644, string(l.docker))
	}
	for _, b := range l.blobs {
		if name := blobName("sha256:" + b.hex); b.path == "" {
			w.text(name, 0o644, string(b.data))
		} else {
			w.hostFile(name, tar.Header{Mode: 0o644}, b.path)
		}
	}
}

const indexFile = "index.json"

// layoutVersion is the content of the oci-layout file.
const layoutVersion = `{"imageLayoutVersion":"1.0.0"}`

// imageName is the annotation from which containerd takes an imported image's name.
const imageName = "io.containerd.image.name"
