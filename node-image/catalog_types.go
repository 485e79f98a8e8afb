package nodeimage

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"
)

// Catalog is configs.Components: everything that can go into a node image.
type Catalog struct {
	Kubernetes []KubernetesVersion `yaml:"kubernetes"`
	Graphs     []Graph             `yaml:"graphs"`
	Components []Component         `yaml:"components"`
	Suite      SuiteTable          `yaml:"suite"`
	CRI        CRITable            `yaml:"cri"`
	Releases   []Release           `yaml:"releases"`
	Roots      []Root              `yaml:"roots"`
	Images     []ContainerImage    `yaml:"images"`
	// Base is the Debian image in which roots are installed.
	Base string `yaml:"base"`
	// ImageDigests pins upstream's images: the sha256 of the multi-architecture index, by reference.
	ImageDigests map[string]string `yaml:"imageDigests"`
}

// Graph is a module graph: what one run of "go build" builds.
type Graph struct {
	Name    string   `yaml:"name"`
	Version string   `yaml:"version"` // "" when Kubernetes' table gives it
	Modules []string `yaml:"modules"` // all of one version
	// Incompatible modules are older than go.mod ("+incompatible"): they name
	// what they need in vendor.mod.
	Incompatible bool `yaml:"incompatible"`
	// Replace gives modules another version than what asks for them does.
	Replace map[string]string `yaml:"replace"`
	// Own are programs of kluster's own, folders of node-image/_own, that are
	// built with the graph's modules.
	Own []string `yaml:"own"`
	// Kluster: the module is kluster's own, and its go.mod the one to start from.
	Kluster bool `yaml:"kluster"`
	// Staging: of Kubernetes' own version, and the k8s.io modules at v0.0.0 are
	// replaced by v0.MINOR.PATCH.
	Staging bool `yaml:"staging"`
	// Differs says how the build differs from upstream's, if it does.
	Differs string `yaml:"differs"`
	// OldLinknames are the versions that must be linked with -checklinkname=0.
	OldLinknames []string `yaml:"oldLinknames"`
	// EarlierSums are the digests of its go.sum in earlier releases of kluster.
	EarlierSums []string `yaml:"earlierSums"`
	// Apart is unused.
	//
	// Deprecated: every graph has the dependency versions of its own go.mod.
	Apart bool `yaml:"-"`
	// CGO: built in a container made from the node's own base.
	CGO    bool              `yaml:"cgo"`
	Static bool              `yaml:"static"` // cgo, but without shared libraries
	Tags   []string          `yaml:"tags"`
	Stamp  map[string]string `yaml:"stamp"` // variable -> value, for the linker
	// StampCheckout is stamped in addition when built from a git work tree.
	StampCheckout map[string]string `yaml:"stampCheckout"`
	Estimate      time.Duration     `yaml:"estimate"`
}

// CRITable is the validation of container runtimes.
type CRITable struct {
	Graph    string        `yaml:"graph"`
	Test     string        `yaml:"test"`     // the package whose tests it is
	Estimate time.Duration `yaml:"estimate"` // of compiling Test
	// Release publishes Test as a binary.
	Release string `yaml:"release"`
	// Registries are the hosts that Images are asked of.
	Registries []string `yaml:"registries"`
	// Images are those that its specs pull: see ContainerImage, with StandIn, and
	// without Conformance and Pulled.
	Images []ContainerImage `yaml:"images"`
}

// SuiteTable is what an e2e run needs on the host, all of one graph.
type SuiteTable struct {
	Graph string `yaml:"graph"`
	Test  string `yaml:"test"` // the package whose tests are the suite
	// Specs is the file of the graph's first module that lists the conformance
	// specs.
	Specs    string      `yaml:"specs"`
	Programs []Component `yaml:"programs"`
	// Downloads replace Test and Specs when the suite comes from upstream's release.
	Downloads []Component   `yaml:"downloads"`
	Estimate  time.Duration `yaml:"estimate"` // of compiling Test
}

// Component is a program.
type Component struct {
	Name    string `yaml:"name"`
	Graph   string `yaml:"graph"`
	Package string `yaml:"package"` // of a Go program
	Own     string `yaml:"own"`     // of a program of kluster's own: one of the graph's Own
	// C is a C program's file in the graph's first module, or with a slash at
	// its end the folder of its files.
	C string `yaml:"c"`
	// File is a file of the graph's first module, which is no program.
	File string `yaml:"file"`
	// Extract is the path, without a leading slash, of a file in Root, a Root of
	// Debian packages.
	Extract string `yaml:"extract"`
	Root    string `yaml:"root"`
	// Member is its path in the archive of Release, for one that cannot be built.
	Member string `yaml:"member"`
	// Runtimes are the container runtimes that need it; none for all nodes.
	Runtimes []string `yaml:"runtimes"`
	Release  string   `yaml:"release"` // where upstream publishes it, by Release.Name
	// Version names an entry of Kubernetes' table, where it is not the graph's.
	Version string `yaml:"version"`
	Target  string `yaml:"target"` // path in the node, "" if only in container images
	Layer   string `yaml:"layer"`  // of the node image that holds Target
	// OnDemand: only in node images that ask for it (Spec.Extra).
	OnDemand bool `yaml:"onDemand"`
	// Shared: the program lies in a folder of its layer's own, which nodes can
	// have in common, and Target is a link to it. Not for what others overwrite.
	Shared bool `yaml:"shared"`
}

// Release is where upstream publishes programs.
type Release struct {
	Name string `yaml:"name"`
	// Version is taken in place of the components' own, where that is not pinned yet.
	Version string `yaml:"version"`
	// URL of the file; {name} is the component's name.
	URL string `yaml:"url"`
	// Image is unused.
	//
	// Deprecated: upstream's images are pulled whole; see Catalog.ImageDigests.
	Image string `yaml:"-"`
	// SHA256 pins the file per "VERSION/ARCH" or "VERSION/ARCH/NAME".
	SHA256 map[string]string `yaml:"sha256"`
	// Checksums is the URL of the upstream checksum file, used when SHA256 has no entry.
	// {url} is the file's URL.
	Checksums string `yaml:"checksums"`
	// Signature of Checksums: "clearsigned", the URL of a detached OpenPGP signature, or "".
	Signature string `yaml:"signature"`
	// Keys is the file below configs/keys with the signers' public keys, and
	// Fingerprints which primary keys of these count.
	Keys         string   `yaml:"keys"`
	Fingerprints []string `yaml:"fingerprints"`
	// Member is the binary's path in the archive that URL names (.tar.gz, .tar.zst).
	Member string `yaml:"member"`
	// Required: a build from releases is refused where nothing vouches for the file.
	// Without, the program is compiled then.
	Required bool `yaml:"required"`
}

// pin is the pinned sha256 of a program's file, "" without one.
func (r *Release) pin(version, arch, name string) string {
	key := version + "/" + arch
	return cmp.Or(r.SHA256[key+"/"+name], r.SHA256[key])
}

// Root is a root file system made of Debian packages.
type Root struct {
	Name     string        `yaml:"name"`
	Suite    string        `yaml:"suite"`
	Variant  string        `yaml:"variant"` // of mmdebstrap
	From     string        `yaml:"from"`    // another root whose packages it has too
	Packages []string      `yaml:"packages"`
	Without  string        `yaml:"without"` // paths that are left out, a regular expression
	Estimate time.Duration `yaml:"estimate"`
}

// ContainerImage is a container image, preloaded into the node image unless it says
// otherwise.
//
// What is not in the recipe of an ordinary node image must not change its digest:
// fields that were added later are left out of the JSON form when empty.
type ContainerImage struct {
	Ref string `yaml:"ref"`
	// Own images are kluster's: upstream does not publish them.
	Own bool `yaml:"own" json:"-"`
	// Upstream is set in a recipe when the image is pulled instead of assembled. It is the
	// reference to pull, and Digest its pin, if there is one.
	Upstream string `yaml:"-" json:",omitempty"`
	Digest   string `yaml:"-" json:",omitempty"`
	// OnDemand images are in no node image: add-ons bring them to the clusters that
	// have them. They are the same for every version of Kubernetes.
	OnDemand bool `yaml:"onDemand" json:"-"`
	// Conformance reports whether Kubernetes' conformance tests use it: "" for no,
	// UsedAlso or UsedOnly.
	Conformance string `yaml:"conformance" json:"-"`
	// StandIn says how an image that tests use differs from upstream's.
	StandIn string `yaml:"standIn" json:"-"`
	// Pulled: a conformance test pulls it, whether the node has it or not.
	Pulled bool `yaml:"pulled" json:"-"`
	// PulledSince is the first version of Kubernetes ("v1.37") of which that is so, if it
	// is not of all.
	PulledSince string `yaml:"pulledSince" json:"-"`
	// Mounted: a conformance test mounts it as a volume.
	Mounted bool `yaml:"mounted" json:"-"`
	// From is another image, named before, whose layers and configuration it
	// starts from.
	From string `yaml:"from" json:",omitempty"`
	// Root is the Root it lies on or, with Extract, takes files from; "" for
	// an almost empty one.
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
	// Pinned is set in a recipe for the images that a cluster needs. They are never pruned.
	Pinned bool `yaml:"-"`
}

// Values of ContainerImage.Conformance.
const (
	// UsedAlso: every node image has it.
	UsedAlso = "also"
	// UsedOnly: only node images for conformance tests have it.
	UsedOnly = "only"
)

// ImageFile is a file of a container image: a component, a file of the first
// module of a graph, or a text.
type ImageFile struct {
	Component string `yaml:"component"`
	Graph     string `yaml:"graph"`
	File      string `yaml:"file"`
	Text      string `yaml:"text" json:",omitempty"`
	Path      string `yaml:"path"`
	// Mode, where it is not that of its kind: 0755 for a component, else 0644.
	Mode int64 `yaml:"mode" json:",omitempty"`
	// NetBindService gives a component that file capability, as setcap does.
	NetBindService bool `yaml:"netBindService" json:",omitempty"`
}

// ImageCopy takes a file of a root.
type ImageCopy struct {
	// Root is another one than the image's own, which then is the image's root.
	Root string `yaml:"root" json:",omitempty"`
	From string `yaml:"from"` // without a leading slash
	Path string `yaml:"path"`
}

// ImageAppend adds lines to a file of the root.
type ImageAppend struct {
	Path string `yaml:"path"` // without a leading slash
	Text string `yaml:"text"`
}

// ImageLinks are symbolic links to one target.
type ImageLinks struct {
	Target string `yaml:"target"`
	// Hard links are other names of the same file, which the image's own layer
	// has: Target is then its path without a leading slash.
	Hard  bool     `yaml:"hard" json:",omitempty"`
	Paths []string `yaml:"paths"`
}

// Extracted reports whether packages are unpacked but not installed.
func (r *Root) Extracted() bool { return r.Variant == "extract" }

// OnRoot reports whether the image lies on its root, of which it does not take only
// files.
func (c *ContainerImage) OnRoot() bool {
	return c.Root != "" && !slices.ContainsFunc(c.Extract, func(e ImageCopy) bool { return e.Root == "" })
}

// Bare says that the image has no files of its own.
func (c *ContainerImage) Bare() bool {
	return len(c.Dirs)+len(c.Files)+len(c.Extract)+len(c.Append)+len(c.Links) == 0
}

// Content is what the image's own layer depends on: images that agree on it share one.
func (c *ContainerImage) Content() ContainerImage {
	return ContainerImage{Root: c.Root, From: c.From, Dirs: c.Dirs, Files: c.Files, Extract: c.Extract, Append: c.Append, Links: c.Links}
}

// LayerName is what the image's own layer is called.
func (c *ContainerImage) LayerName() string {
	if len(c.Files) > 0 && c.Files[0].Component != "" {
		return c.Files[0].Component
	}
	return ShortName(c.Ref)
}

// ShortName is the last part of a reference, without the tag.
func ShortName(ref string) string {
	name, _, _ := strings.Cut(path.Base(ref), ":")
	return name
}
