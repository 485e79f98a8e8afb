// Package snapshotfmt defines the snapshot format, and reads and writes snapshots in files and
// registries. A snapshot is an OCI artifact. Its config is a [Content] describing each layer.
//
// A version 1 snapshot is an OCI image manifest. A snapshot file is an OCI layout in a tar archive.
//
// The config blob has the media type application/vnd.kluster.snapshot.config.v1+json and names each layer. It
// matches the output of "snapshot inspect -o json", without "bytes" and "addresses". All layers are
// compressed with gzip. The "etcd" layer has the format of "etcdctl snapshot save".
//
// Each node's "data" field is "saved", or "missing" if the node was not running, in which case a restore
// prints a warning. The field is optional. Without it, "snapshot restore" deletes volumes only on the nodes
// of which the snapshot has a volume.
//
// The "setup" layer holds the configuration and the keys. Its optional list "ports" has the "hostPort",
// "port" and "service" of each port from "kluster port add".
package snapshotfmt

import (
	"bytes"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Version is the format version that this package writes. It also reads all earlier versions.
const Version = 1

const (
	contentType     types.MediaType = "application/vnd.kluster.snapshot.config.v1+json"
	setupType       types.MediaType = "application/vnd.kluster.snapshot.setup.v1.json+gzip"
	etcdType        types.MediaType = "application/vnd.kluster.snapshot.etcd.v1+gzip"
	volumeType      types.MediaType = "application/vnd.kluster.snapshot.volume.v1.tar+gzip"
	imageConfigType types.MediaType = "application/vnd.kluster.snapshot.image-config.v1.json+gzip"
)

// Content describes a snapshot. It holds no secrets, but the snapshot's layers do.
type Content struct {
	Version    int       `json:"version"`
	Name       string    `json:"name"`
	Cluster    string    `json:"cluster"`
	Created    time.Time `json:"created"`
	Kubernetes string    `json:"kubernetesVersion"`
	Arch       string    `json:"arch"`
	// Revision is the etcd revision at which the snapshot was taken.
	Revision int64 `json:"revision"`
	// Conformance is true if the node image included the conformance test images.
	Conformance bool           `json:"conformance,omitempty"`
	Subnets     []netip.Prefix `json:"subnets"` // the node subnets
	Nodes       []Node         `json:"nodes"`
	Setup       Blob           `json:"setup"`
	Etcd        Blob           `json:"etcd"`
	Images      []Image        `json:"images,omitempty"`
	// Loaded names the images that kluster had loaded. Earlier releases did not record them.
	Loaded  []string `json:"loaded,omitempty"`
	Volumes []Volume `json:"volumes,omitempty"`
	// VolumeData is false if the volumes were saved as empty directories.
	VolumeData bool `json:"volumeData"`
}

// Blob identifies content by its digest. All layers are compressed with gzip.
type Blob struct {
	Digest v1.Hash `json:"digest"`
	Size   int64   `json:"size"`
}

// Node is a node of the saved cluster.
type Node struct {
	Name  string        `json:"name"`
	Role  nodespec.Role `json:"role"`
	Addrs []netip.Addr  `json:"addrs"`
	// Addresses repeats Addrs in the output of commands, which all use this key. It is not stored.
	Addresses []netip.Addr `json:"addresses,omitempty"`
	// Replaced lists the components that run user-supplied binaries. Snapshots omit those binaries.
	Replaced []string `json:"replaced,omitempty"`
	// Data is empty in snapshots that were saved before kluster recorded it.
	Data NodeData `json:"data,omitempty"`
}

// NodeData says whether a snapshot has a node's volumes and images.
type NodeData string

// The data is missing if the node was not running.
const (
	DataSaved   NodeData = "saved"
	DataMissing NodeData = "missing"
)

// NodesWithoutData returns the names of the nodes whose volumes and images are known to be missing.
func (c Content) NodesWithoutData() []string {
	missing := xslices.Filter(c.Nodes, func(n Node) bool { return n.Data == DataMissing })
	return xslices.Map(missing, func(n Node) string { return n.Name })
}

// Replaced returns the components that run user-supplied binaries on any node.
func (c Content) Replaced() []string {
	return xslices.Distinct(xslices.FlatMap(c.Nodes, func(n Node) []string { return n.Replaced }))
}

// Image is a container image that was pulled or loaded into the nodes after they were created.
type Image struct {
	Tags []string `json:"tags,omitempty"`
	// Digests are references of the form REPOSITORY@DIGEST.
	Digests []string `json:"digests,omitempty"`
	Config  Blob     `json:"config"`
	Layers  []Layer  `json:"layers"`
}

// Layer is a layer of an Image.
type Layer struct {
	Blob
	DiffID v1.Hash `json:"diffID"`
	// Chain is the layer's chain ID on the node. It lets a later snapshot reuse the layer without
	// reading it.
	Chain string `json:"chain"`
}

// Volume is a PersistentVolume's directory on a node, saved as a tar archive relative to "/".
type Volume struct {
	Blob
	Node string `json:"node"`
	Path string `json:"path"`
}

// Check returns ErrDamaged if restoring the volume would write outside the volume directories.
func (v Volume) Check() error {
	if Provisioners[path.Dir(v.Path)] == "" || path.Clean(v.Path) != v.Path {
		return fmt.Errorf("%w: %q is not a volume directory", ErrDamaged, v.Path)
	}
	return nil
}

// Provisioners maps each directory in which kluster's storage provisioners create volumes to a
// glob. The glob matches the user's data within one volume.
var Provisioners = map[string]string{
	"/var/local-path-provisioner":  "*",
	"/var/lib/csi-local/volumes":   "data/*",
	"/var/lib/csi-local/snapshots": "data/*",
}

// Setup is the snapshot layer that holds the configuration and keys needed to recreate the nodes.
type Setup struct {
	Config clusterconfig.Record `json:"config"`
	// IsImageOwn is true if the node image of Config is the user's, so that no stock image can replace it.
	IsImageOwn bool `json:"ownImage,omitempty"`
	// Keys holds the contents of the files listed in pki.Shared, keyed by file name.
	Keys map[string][]byte `json:"keys"`
	// Encryption is the EncryptionConfiguration of a hardened cluster.
	Encryption []byte `json:"encryption,omitempty"`
	// Ports lists the host ports of "kluster port add". Config has those that the cluster was created with.
	Ports []Port `json:"ports,omitempty"`
}

// Port is a host port that forwards to a Service. It has no listen address, so that a snapshot cannot
// open it to the network.
type Port struct {
	HostPort int `json:"hostPort"`
	Port     int `json:"port"`
	// Service is NAMESPACE/NAME, or "" for the first Service that has the port.
	Service string `json:"service,omitempty"`
}

func blobOf(data []byte) Blob {
	sum, size, _ := v1.SHA256(bytes.NewReader(data)) // reading from memory cannot fail
	return Blob{sum, size}
}

func (b Blob) as(media types.MediaType) v1.Descriptor {
	return v1.Descriptor{MediaType: media, Digest: b.Digest, Size: b.Size}
}

// layers returns the descriptors of all layers, without duplicates.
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

// Blobs returns all layers, without duplicates.
func (c Content) Blobs() []Blob {
	return xslices.Map(c.layers(), func(d v1.Descriptor) Blob { return Blob{d.Digest, d.Size} })
}

// Bytes returns the total size of blobs.
func Bytes(blobs []Blob) (sum int64) {
	for _, b := range blobs {
		sum += b.Size
	}
	return sum
}

// ImagesID returns a hash that is equal for snapshots with the same images.
func (c Content) ImagesID() string {
	var all []any
	for _, img := range c.Images {
		all = append(all, img.Tags, img.Digests, img.Config)
	}
	return blobOf(encode.JSON(all)).Digest.Hex
}

// manifest returns the OCI manifest of the snapshot.
func (c Content) manifest() []byte {
	return encode.JSON(v1.Manifest{
		SchemaVersion: 2, MediaType: types.OCIManifestSchema1, Config: blobOf(encode.JSON(c)).as(contentType), Layers: c.layers(),
	})
}

// Errors for input that is not a valid snapshot.
var (
	ErrForeign = failure.New("not a kluster snapshot", failure.Exit(failure.CodeUsage),
		failure.Hint("create one with kluster snapshot save; if the snapshot is inside an archive, extract it first"))
	ErrDamaged = failure.New("the snapshot is damaged or truncated", failure.Exit(failure.CodeUsage), failure.Hint("copy or save the snapshot again"))
)

// check returns an error if the format version is unsupported or there are no nodes.
func (c Content) check() error {
	switch {
	case c.Version > Version:
		return failure.New(fmt.Sprintf("unsupported format version %d: this kluster reads versions up to %d", c.Version, Version),
			failure.Exit(failure.CodeUsage), failure.Hint("use a newer kluster"))
	case c.Version < 1 || len(c.Nodes) == 0:
		return ErrForeign
	}
	return nil
}
