// Package snapshot is the format of saved clusters, and reads and writes it in files and
// registries. A snapshot is an OCI artifact: its configuration is a Content, which says what
// each layer is.
package snapshot

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
)

// Version is the format that this kluster writes. It reads all up to it.
const Version = 1

const (
	contentType     types.MediaType = "application/vnd.kluster.snapshot.config.v1+json"
	setupType       types.MediaType = "application/vnd.kluster.snapshot.setup.v1.json+gzip"
	etcdType        types.MediaType = "application/vnd.kluster.snapshot.etcd.v1+gzip"
	volumeType      types.MediaType = "application/vnd.kluster.snapshot.volume.v1.tar+gzip"
	imageConfigType types.MediaType = "application/vnd.kluster.snapshot.image-config.v1.json+gzip"
)

// Content describes a snapshot. It holds no secrets; its layers do.
type Content struct {
	Version    int       `json:"version"`
	Name       string    `json:"name"`
	Cluster    string    `json:"cluster"`
	Created    time.Time `json:"created"`
	Kubernetes string    `json:"kubernetesVersion"`
	Arch       string    `json:"arch"`
	// Revision is etcd's: the snapshot has every write up to it, and no later one.
	Revision int64 `json:"revision"`
	// Conformance says that the node image had the images of conformance specs.
	Conformance bool           `json:"conformance,omitempty"`
	Subnets     []netip.Prefix `json:"subnets"` // of the nodes
	Nodes       []Node         `json:"nodes"`
	Setup       Blob           `json:"setup"`
	Etcd        Blob           `json:"etcd"`
	Images      []Image        `json:"images,omitempty"`
	Volumes     []Volume       `json:"volumes,omitempty"`
	// VolumeData is false where Volumes are empty folders.
	VolumeData bool `json:"volumeData"`
}

// Blob names content by its digest. All layers are compressed with gzip.
type Blob struct {
	Digest v1.Hash `json:"digest"`
	Size   int64   `json:"size"`
}

// Node is a machine of the saved cluster.
type Node struct {
	Name  string        `json:"name"`
	Role  nodespec.Role `json:"role"`
	Addrs []netip.Addr  `json:"addrs"`
}

// Image is a container image that nodes had and their node image lacked.
type Image struct {
	Tags []string `json:"tags,omitempty"`
	// Digests are names of the form REPOSITORY@DIGEST.
	Digests []string `json:"digests,omitempty"`
	Config  Blob     `json:"config"`
	Layers  []Layer  `json:"layers"`
}

// Layer is one of an image.
type Layer struct {
	Blob
	DiffID v1.Hash `json:"diffID"`
	// Chain is its chain ID in the node, by which a later snapshot knows it without reading it.
	Chain string `json:"chain"`
}

// Volume is a folder of a node, as a tar archive with paths from the root.
type Volume struct {
	Blob
	Node string `json:"node"`
	Path string `json:"path"`
}

// Provisioners are the directories in which kluster's provisioners keep one directory per volume,
// each with the pattern of what pods have written in a volume's directory.
var Provisioners = map[string]string{
	"/var/local-path-provisioner":  "*",
	"/var/lib/csi-local/volumes":   "data/*",
	"/var/lib/csi-local/snapshots": "data/*",
}

// Setup is the layer that machines are made from.
type Setup struct {
	Config config.Record `json:"config"`
	// Keys are the files of pki.Shared, by name.
	Keys map[string][]byte `json:"keys"`
	// Encryption is the EncryptionConfiguration of a hardened cluster.
	Encryption []byte `json:"encryption,omitempty"`
}

func blobOf(data []byte) Blob {
	sum, size, _ := v1.SHA256(bytes.NewReader(data)) // reading memory never fails
	return Blob{sum, size}
}

func (b Blob) as(media types.MediaType) v1.Descriptor {
	return v1.Descriptor{MediaType: media, Digest: b.Digest, Size: b.Size}
}

// layers are all that the content names, each once.
func (c Content) layers() []v1.Descriptor {
	all := []v1.Descriptor{c.Setup.as(setupType), c.Etcd.as(etcdType)}
	for _, v := range c.Volumes {
		all = append(all, v.as(volumeType))
	}
	for _, img := range c.Images {
		all = append(all, img.Config.as(imageConfigType))
		for _, l := range img.Layers {
			all = append(all, l.as(types.OCILayer))
		}
	}
	seen := map[v1.Hash]int{}
	return slices.DeleteFunc(all, func(d v1.Descriptor) bool {
		seen[d.Digest]++
		return seen[d.Digest] > 1
	})
}

// Blobs are the layers, each once.
func (c Content) Blobs() []Blob {
	var all []Blob
	for _, d := range c.layers() {
		all = append(all, Blob{d.Digest, d.Size})
	}
	return all
}

// Bytes is the size of blobs.
func Bytes(blobs []Blob) (sum int64) {
	for _, b := range blobs {
		sum += b.Size
	}
	return sum
}

// ImagesID is the same for snapshots with the same images.
func (c Content) ImagesID() string {
	var all []any
	for _, img := range c.Images {
		all = append(all, img.Tags, img.Digests, img.Config)
	}
	return blobOf(encode.JSON(all)).Digest.Hex
}

// manifest is that of the artifact.
func (c Content) manifest() []byte {
	return encode.JSON(v1.Manifest{
		SchemaVersion: 2, MediaType: types.OCIManifestSchema1, Config: blobOf(encode.JSON(c)).as(contentType), Layers: c.layers(),
	})
}

// What can be wrong with what is given as a snapshot.
var (
	ErrForeign = failure.New("it is no snapshot of kluster's", failure.Exit(failure.CodeUsage),
		failure.Hint("kluster snapshot save makes one; unpack it first if it came in an archive"))
	ErrDamaged = failure.New("it is damaged or cut off", failure.Exit(failure.CodeUsage), failure.Hint("copy or save it again"))
)

// check says why a snapshot cannot be read, nil if it can.
func (c Content) check() error {
	switch {
	case c.Version > Version:
		return failure.New(fmt.Sprintf("it has format %d, and this kluster reads up to %d", c.Version, Version),
			failure.Exit(failure.CodeUsage), failure.Hint("use a newer kluster"))
	case c.Version < 1 || len(c.Nodes) == 0:
		return ErrForeign
	}
	return nil
}
