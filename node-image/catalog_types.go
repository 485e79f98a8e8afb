package nodeimage

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"
)

// Catalog is the parsed configs.Components, which lists everything that can go into a node image.
type Catalog struct {
	Kubernetes []KubernetesVersion `yaml:"kubernetes"`
	Graphs     []Graph             `yaml:"graphs"`
	Components []Component         `yaml:"components"`
	Suite      SuiteTable          `yaml:"suite"`
	CRI        CRITable            `yaml:"cri"`
	Releases   []Release           `yaml:"releases"`
	Roots      []Root              `yaml:"roots"`
	Images     []ContainerImage    `yaml:"images"`
	// Base is the Debian image of the container in which the root file systems (Roots) are built.
	Base string `yaml:"base"`
	// ImageDigests pins upstream images. It maps each image reference to the sha256 of its
	// multi-architecture index.
	ImageDigests map[string]string `yaml:"imageDigests"`
}

// Graph describes one "go build": the Go modules to compile, their dependencies and the flags.
type Graph struct {
	Name    string   `yaml:"name"`
	Version string   `yaml:"version"` // "" to use the Kubernetes version table
	Modules []string `yaml:"modules"` // all at the same version
	// Incompatible marks "+incompatible" modules, which have no go.mod and list their dependencies
	// in vendor.mod.
	Incompatible bool `yaml:"incompatible"`
	// Replace overrides the versions of dependencies, by module path.
	Replace map[string]string `yaml:"replace"`
	// Own lists kluster's main packages that are compiled in this build. Each is a directory in
	// node-image/_own.
	Own []string `yaml:"own"`
	// Kluster is true if the build's go.mod is derived from kluster's own go.mod.
	Kluster bool `yaml:"kluster"`
	// Staging is true for builds of Kubernetes itself. Its go.mod requires the k8s.io staging
	// modules at the placeholder v0.0.0, which the build replaces with v0.MINOR.PATCH.
	Staging bool `yaml:"staging"`
	// Differs describes how the build differs from upstream's, if it does.
	Differs string `yaml:"differs"`
	// OldLinknames lists the module versions that must be linked with -checklinkname=0.
	OldLinknames []string `yaml:"oldLinknames"`
	// EarlierSums holds the go.sum digests of earlier kluster releases, to find files they cached.
	EarlierSums []string `yaml:"earlierSums"`
	// Apart is unused.
	//
	// Deprecated: every build uses the dependency versions in its own go.mod.
	Apart bool `yaml:"-"`
	// CGO is true if the build needs cgo. It then runs in a container of the node's distribution.
	CGO    bool              `yaml:"cgo"`
	Static bool              `yaml:"static"` // link cgo binaries statically
	Tags   []string          `yaml:"tags"`
	Stamp  map[string]string `yaml:"stamp"` // linker -X values, by variable
	// StampCheckout holds additional linker -X values for builds from a git checkout.
	StampCheckout map[string]string `yaml:"stampCheckout"`
	Estimate      time.Duration     `yaml:"estimate"`
}

// CRITable describes critest, the CRI validation suite.
type CRITable struct {
	Graph    string        `yaml:"graph"`
	Test     string        `yaml:"test"`     // package that contains the tests
	Estimate time.Duration `yaml:"estimate"` // expected time to compile Test
	// Release names the upstream release that provides Test as a binary.
	Release string `yaml:"release"`
	// Registries are the registry hosts from which the tests pull their images.
	Registries []string `yaml:"registries"`
	// Images are the images that critest pulls. Each must describe in its StandIn field how it
	// differs from upstream's image, and must leave the Conformance and Pulled fields unset.
	Images []ContainerImage `yaml:"images"`
}

// SuiteTable lists the files that an e2e run needs on the host. They all come from the same module
// graph.
type SuiteTable struct {
	Graph string `yaml:"graph"`
	Test  string `yaml:"test"` // package that contains the tests
	// Specs is the path of the conformance test list, relative to the module Graph.Modules[0].
	Specs    string      `yaml:"specs"`
	Programs []Component `yaml:"programs"`
	// Downloads lists the files to download if the suite comes from an upstream release. They replace
	// the files named by the Test and Specs fields.
	Downloads []Component   `yaml:"downloads"`
	Estimate  time.Duration `yaml:"estimate"` // expected time to compile Test
}

// Component is a binary or other file that goes into a node image or a container image.
type Component struct {
	Name    string `yaml:"name"`
	Graph   string `yaml:"graph"`
	Package string `yaml:"package"` // Go main package
	Own     string `yaml:"own"`     // kluster main package; one of Graph.Own
	// C is the path of a C source file, relative to the module Graph.Modules[0]. A trailing slash
	// means a source directory.
	C string `yaml:"c"`
	// File is the path of a file to copy unchanged, relative to the module Graph.Modules[0].
	File string `yaml:"file"`
	// Extract is the path, without a leading slash, of a file to copy from a Debian root file
	// system. Root names that file system.
	Extract string `yaml:"extract"`
	Root    string `yaml:"root"`
	// Member is the component's path in the Release archive. It is set for components that cannot
	// be built from source.
	Member string `yaml:"member"`
	// Runtimes lists the container runtimes that need the component. Empty means all nodes need it.
	Runtimes []string `yaml:"runtimes"`
	Release  string   `yaml:"release"` // Release.Name of the upstream download
	// Version, if set, is the key under which KubernetesVersion.Versions lists this component's
	// version. The default is the version of the Go module that it is built from.
	Version string `yaml:"version"`
	Target  string `yaml:"target"` // path in the node; "" if only in container images
	Layer   string `yaml:"layer"`  // node image layer that holds Target
	// OnDemand marks a component that is included only if Spec.Extra lists its layer.
	OnDemand bool `yaml:"onDemand"`
	// Shared, if true, stores the binary in a per-layer directory that nodes can share, and makes
	// Target a symlink to it. Do not set Shared for files that other software overwrites.
	Shared bool `yaml:"shared"`
}

// Release describes where upstream publishes binaries.
type Release struct {
	Name string `yaml:"name"`
	// Version, if set, overrides the version to download. Use it while the version that is built
	// from source has no pinned download checksum.
	Version string `yaml:"version"`
	// URL is the download URL; {name} expands to the component's name.
	URL string `yaml:"url"`
	// Image is unused.
	//
	// Deprecated: upstream's images are pulled whole; see Catalog.ImageDigests.
	Image string `yaml:"-"`
	// SHA256 holds the pinned checksums, keyed by "VERSION/ARCH" or "VERSION/ARCH/NAME".
	SHA256 map[string]string `yaml:"sha256"`
	// Checksums is the URL of the upstream checksum file, which is used when SHA256 has no entry.
	// {url} expands to the download URL.
	Checksums string `yaml:"checksums"`
	// Signature specifies how the checksum file is signed. It is "clearsigned", the URL of a
	// detached OpenPGP signature, or "" if the file is unsigned.
	Signature string `yaml:"signature"`
	// Keys is the file in configs/keys that holds the signers' public keys. Fingerprints lists the
	// trusted primary keys in that file.
	Keys         string   `yaml:"keys"`
	Fingerprints []string `yaml:"fingerprints"`
	// Member is the binary's path inside the archive at URL (.tar.gz or .tar.zst).
	Member string `yaml:"member"`
	// Required, if true, fails the build when the download cannot be verified. By default, the
	// component is compiled from source instead.
	Required bool `yaml:"required"`
}

// pin returns the pinned sha256 of a component's download, or "".
func (r *Release) pin(version, arch, name string) string {
	key := version + "/" + arch
	return cmp.Or(r.SHA256[key+"/"+name], r.SHA256[key])
}

// Root is a root file system made of Debian packages.
type Root struct {
	Name     string        `yaml:"name"`
	Suite    string        `yaml:"suite"`
	Variant  string        `yaml:"variant"` // mmdebstrap --variant
	From     string        `yaml:"from"`    // another root whose packages are included
	Packages []string      `yaml:"packages"`
	Without  string        `yaml:"without"` // regular expression of paths to omit
	Estimate time.Duration `yaml:"estimate"`
}

// ContainerImage describes a container image. By default it is preloaded into the node image.
//
// The node image's tag is derived from a hash that covers this struct's JSON. Optional fields use
// omitempty, so that adding one does not change existing tags.
type ContainerImage struct {
	Ref string `yaml:"ref"`
	// Own marks kluster's own images, which have no upstream.
	Own bool `yaml:"own" json:"-"`
	// Upstream is the reference to pull, and is empty for an image that is built from source.
	// Digest is the pinned digest of the pulled image, if any. The Resolver sets both.
	Upstream string `yaml:"-" json:",omitempty"`
	Digest   string `yaml:"-" json:",omitempty"`
	// OnDemand marks an image that is never preloaded. Instead, it is loaded into a cluster along
	// with the add-on that needs it. Such an image is the same for every Kubernetes version.
	OnDemand bool `yaml:"onDemand" json:"-"`
	// Conformance is UsedAlso or UsedOnly if the Kubernetes conformance tests use the image, and ""
	// otherwise.
	Conformance string `yaml:"conformance" json:"-"`
	// StandIn describes how a test image built from source differs from upstream's image.
	StandIn string `yaml:"standIn" json:"-"`
	// Pulled is set if a conformance test pulls the image even when the node already has it.
	Pulled bool `yaml:"pulled" json:"-"`
	// PulledSince is like Pulled, but applies only to this Kubernetes version (such as "v1.37") and
	// later.
	PulledSince string `yaml:"pulledSince" json:"-"`
	// Mounted is set if a conformance test mounts the image as a volume.
	Mounted bool `yaml:"mounted" json:"-"`
	// From names the base image, like FROM in a Dockerfile. The base must be listed before this
	// image in components.yaml.
	From string `yaml:"from" json:",omitempty"`
	// Root names the Debian root file system that is the image's base layer. If an Extract entry
	// has no Root of its own, this file system is only the source of the copy, not the base. If
	// Root is empty, the image starts with a few minimal system files.
	Root       string            `yaml:"root"`
	Extract    []ImageCopy       `yaml:"extract"`
	Dirs       []string          `yaml:"dirs"`
	Files      []ImageFile       `yaml:"files"`
	Append     []ImageAppend     `yaml:"append"`
	Links      []ImageLinks      `yaml:"links"`
	User       string            `yaml:"user"`
	Entrypoint []string          `yaml:"entrypoint"`
	Cmd        []string          `yaml:"cmd"`
	Labels     map[string]string `yaml:"labels" json:",omitempty"`
	// Pinned is set during resolution for the images that every cluster needs. Pinned images are
	// never pruned.
	Pinned bool `yaml:"-"`
}

// Values of ContainerImage.Conformance.
const (
	// UsedAlso marks a test image that is also part of every regular node image.
	UsedAlso = "also"
	// UsedOnly marks an image that only conformance node images include.
	UsedOnly = "only"
)

// ImageFile is a file in a container image. Its content is a component's binary (Component), a file
// from a Go module (Graph and File), or literal text (Text).
type ImageFile struct {
	Component string `yaml:"component"`
	Graph     string `yaml:"graph"`
	File      string `yaml:"file"`
	Text      string `yaml:"text" json:",omitempty"`
	Path      string `yaml:"path"`
	// Mode defaults to 0755 for a component and 0644 otherwise.
	Mode int64 `yaml:"mode" json:",omitempty"`
	// NetBindService sets the CAP_NET_BIND_SERVICE file capability, as setcap does.
	NetBindService bool `yaml:"netBindService" json:",omitempty"`
}

// ImageCopy copies a file from a root file system into an image.
type ImageCopy struct {
	// Root names the root file system to copy from. If it is empty, the file is copied from
	// ContainerImage.Root, which then does not become the image's base layer.
	Root string `yaml:"root" json:",omitempty"`
	From string `yaml:"from"` // without a leading slash
	Path string `yaml:"path"`
}

// ImageAppend appends text to a file from the image's root file system.
type ImageAppend struct {
	Path string `yaml:"path"` // without a leading slash
	Text string `yaml:"text"`
}

// ImageLinks is a set of links to one target.
type ImageLinks struct {
	Target string `yaml:"target"`
	// Hard creates hard links instead of symlinks. Target must then be a file in the image's own
	// layer, without a leading slash.
	Hard  bool     `yaml:"hard" json:",omitempty"`
	Paths []string `yaml:"paths"`
}

// Extracted reports whether packages are unpacked but not installed.
func (r *Root) Extracted() bool { return r.Variant == "extract" }

// OnRoot reports whether the image uses Root as its base layer, rather than only copying files from
// it.
func (c *ContainerImage) OnRoot() bool {
	return c.Root != "" && !slices.ContainsFunc(c.Extract, func(e ImageCopy) bool { return e.Root == "" })
}

// Bare reports whether the image adds no files to its base.
func (c *ContainerImage) Bare() bool {
	return len(c.Dirs)+len(c.Files)+len(c.Extract)+len(c.Append)+len(c.Links) == 0
}

// Content returns a copy of c with only the fields that affect the layer that c adds to its base.
// Images with equal Content share that layer.
func (c *ContainerImage) Content() ContainerImage {
	return ContainerImage{Root: c.Root, From: c.From, Dirs: c.Dirs, Files: c.Files, Extract: c.Extract, Append: c.Append, Links: c.Links}
}

// LayerName returns the name of the image's own layer.
func (c *ContainerImage) LayerName() string {
	if len(c.Files) > 0 && c.Files[0].Component != "" {
		return c.Files[0].Component
	}
	return ShortName(c.Ref)
}

// ShortName returns the last path element of an image reference, without the tag.
func ShortName(ref string) string {
	name, _, _ := strings.Cut(path.Base(ref), ":")
	return name
}
