package nodeimage

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
)

// Catalog is the parsed configs.Components, which lists everything that can go into a node image.
type Catalog struct {
	Kubernetes []KubernetesVersion `yaml:"kubernetes"`
	Runtimes   []RuntimeProduct    `yaml:"runtimes"`
	Graphs     []Graph             `yaml:"graphs"`
	Components []Component         `yaml:"components"`
	Suite      SuiteTable          `yaml:"suite"`
	NodeSuite  SuiteTable          `yaml:"nodeSuite"`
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
	Version string   `yaml:"version"` // if empty, versions.yaml supplies the version
	Modules []string `yaml:"modules"` // all at the same version
	// Product is set if the graph builds a version of a RuntimeProduct other than the default.
	Product string `yaml:"-"`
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
	// Corrections change the source of the first module. A graph that has any must set Differs.
	Corrections []Correction `yaml:"corrections"`
	// OldLinknames lists the module versions that must be linked with -checklinkname=0.
	OldLinknames []string `yaml:"oldLinknames"`
	// EarlierSums holds the digests of this build's go.sum in earlier kluster releases. They are part
	// of the cache keys of files that those releases downloaded.
	EarlierSums []string `yaml:"earlierSums"`
	// CGO enables cgo. Such builds run in a container with the same Debian release as the nodes.
	CGO    bool              `yaml:"cgo"`
	Static bool              `yaml:"static"` // link cgo binaries statically
	Tags   []string          `yaml:"tags"`
	Stamp  map[string]string `yaml:"stamp"` // linker -X values, by variable
	// StampCheckout holds additional linker -X values for builds from a git checkout.
	StampCheckout map[string]string `yaml:"stampCheckout"`
	Estimate      time.Duration     `yaml:"estimate"`
}

// Correction replaces a text that occurs exactly once in a source file.
type Correction struct {
	File string `yaml:"file"` // relative to the module's root
	Old  string `yaml:"old"`
	New  string `yaml:"new"`
}

// CRITable describes critest, the CRI validation suite.
type CRITable struct {
	Graph    string        `yaml:"graph"`
	Test     string        `yaml:"test"`     // package that contains the tests
	Estimate time.Duration `yaml:"estimate"` // expected time to compile Test
	// Release names the upstream release from which the critest binary can be downloaded.
	Release string `yaml:"release"`
	// Registries are the registry hosts from which the tests pull their images.
	Registries []string `yaml:"registries"`
	// Images lists the images that critest pulls. For each, set StandIn (how it differs from the
	// upstream image), and leave Conformance and Pulled unset.
	Images []ContainerImage `yaml:"images"`
}

// SuiteTable lists the files of a Kubernetes test suite.
type SuiteTable struct {
	Graph string `yaml:"graph"`
	Test  string `yaml:"test"` // package that contains the tests
	// Specs is the path of the conformance test list in the Kubernetes source, if the suite has one.
	Specs    string      `yaml:"specs"`
	Programs []Component `yaml:"programs"`
	// Downloads lists the upstream files to download when the suite is not built from source.
	Downloads []Component   `yaml:"downloads"`
	Estimate  time.Duration `yaml:"estimate"` // expected time to compile Test
	// Glibc lists the dynamic loader and then the libraries that upstream's binaries need.
	Glibc []Component `yaml:"glibc" json:"-"`
}

// Component is a binary or other file that goes into a node image or a container image.
type Component struct {
	Name    string `yaml:"name"`
	Graph   string `yaml:"graph"`
	Package string `yaml:"package"` // Go main package
	Own     string `yaml:"own"`     // main package, as a directory name in node-image/_own
	// C is the path of a C source file or, with a trailing slash, of a source directory. It is
	// relative to the root of the component's Go module.
	C string `yaml:"c"`
	// File is the path of a file to copy unchanged from the component's Go module.
	File string `yaml:"file"`
	// Extract is the path, without a leading slash, of a file to copy from a Debian root file
	// system. Root names that file system.
	Extract string `yaml:"extract"`
	Root    string `yaml:"root"`
	// Member is the file's path in upstream's release archive, for download-only components.
	Member string `yaml:"member"`
	// Runtimes lists the container runtimes that need the component. Empty means all nodes need it.
	Runtimes []string `yaml:"runtimes"`
	Release  string   `yaml:"release"` // Release.Name of the upstream download
	// Version optionally names the entry in versions.yaml that holds this component's version. By
	// default, a component has the version of its Go module.
	Version string `yaml:"version"`
	Target  string `yaml:"target"` // path in the node; "" if only in container images
	Layer   string `yaml:"layer"`  // node image layer that holds Target
	// OnDemand marks a component that is included only if Spec.Extra lists its layer.
	OnDemand bool `yaml:"onDemand"`
	// Shared installs the binary in a directory that all nodes can share, with a symlink at Target.
	// Do not set it for files that other software overwrites.
	Shared bool `yaml:"shared"`
}

// Release describes where upstream publishes binaries.
type Release struct {
	Name string `yaml:"name"`
	// Version is the version to download. It defaults to the version that kluster compiles. Set it only
	// if no version can be both downloaded and compiled.
	Version string `yaml:"version"`
	// URL is the download URL; {name} expands to the component's name.
	URL string `yaml:"url"`
	// SHA256 holds the pinned checksums, keyed by "VERSION/ARCH" or "VERSION/ARCH/NAME". Outside
	// Linux, ARCH is "OS-ARCH".
	SHA256 map[string]string `yaml:"sha256"`
	// SHA512 holds the pinned checksums of a file that all platforms share, keyed by version.
	SHA512 map[string]string `yaml:"sha512"`
	// Checksums is the URL of the upstream checksum file, which is used if nothing is pinned.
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

// pin returns the pinned digest of a component's download, or "".
func (r *Release) pin(version, platform, name string) digest.Digest {
	key := version + "/" + platform
	if sum := cmp.Or(r.SHA256[key+"/"+name], r.SHA256[key]); sum != "" {
		return digest.NewDigestFromEncoded(digest.SHA256, sum)
	}
	if sum := r.SHA512[version]; sum != "" {
		return digest.NewDigestFromEncoded(digest.SHA512, sum)
	}
	return ""
}

// Root is a root file system made of Debian packages.
type Root struct {
	Name     string        `yaml:"name"`
	Suite    string        `yaml:"suite"`
	Variant  string        `yaml:"variant"` // mmdebstrap --variant
	From     string        `yaml:"from"`    // another root file system to inherit packages from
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
	// PullOnly marks an image that cannot be built from source.
	PullOnly bool `yaml:"pullOnly" json:"-"`
	// Upstream is the reference to pull, and is empty for an image that is built from source.
	// Digest is the pinned digest of the pulled image, if any. The Resolver sets both.
	Upstream string `yaml:"-" json:",omitempty"`
	Digest   string `yaml:"-" json:",omitempty"`
	// OnDemand marks an image that is never preloaded. Instead, it is loaded into a cluster along
	// with the add-on that needs it. Such an image is the same for every Kubernetes version.
	OnDemand bool `yaml:"onDemand" json:"-"`
	// Conformance is one of the Used constants if the Kubernetes conformance tests use the image, and ""
	// otherwise.
	Conformance string `yaml:"conformance" json:"-"`
	// OtherSpecs marks a test image that only specs outside conformance use. It is never preloaded.
	OtherSpecs bool `yaml:"otherSpecs" json:"-"`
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
	// Root names the Debian root file system to use as the base layer. If Root is empty, the base is
	// a few minimal system files. Exception: if an entry in Extract names no file system to copy
	// from, it copies from Root, and Root is not used as the base.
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
	// Pinned protects the image from pruning. The Resolver sets it if all clusters need the image.
	Pinned bool `yaml:"-"`
}

// Values of ContainerImage.Conformance.
const (
	// UsedAlso marks a conformance test image that is preloaded into every node image.
	UsedAlso = "also"
	// UsedBuilt marks a conformance test image that is also preloaded if it is built from source,
	// because nodes could not pull it then.
	UsedBuilt = "built"
	// UsedOnly marks an image that is preloaded only into node images built for conformance tests.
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
	// Root names the root file system to copy from. It defaults to ContainerImage.Root; see that
	// field for the effect on the base layer.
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
	// Hard creates hard links instead of symlinks. Target must then have no leading slash, and must
	// be a file that this image adds, not one from its base.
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

// Content returns a copy of c with only the fields that determine the image's files. Images with
// equal Content share their top layer.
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
