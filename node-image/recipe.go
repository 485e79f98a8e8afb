package nodeimage

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Spec describes the requested node image.
type Spec struct {
	Kubernetes string   // "v1.36.3"; "" for the default
	Runtimes   []string // "containerd" or "containerd@1.7"
	// Conformance, if true, also preloads the images that the Kubernetes conformance tests use.
	Conformance bool
	// Extra lists optional layers to include; see Component.OnDemand. It may also choose a version of
	// runc or crun, as in "runc@1.2".
	Extra []string
	// OnlyFolders, if set, limits the image to the layers of these ProgramFolders. It cannot run as a node.
	OnlyFolders []string
	// Source selects where the binaries and images come from: SourceModules (the default),
	// SourceRelease or SourceAuto.
	Source string
	// Unavailable lists the URLs and image references that must not be downloaded. Their content is
	// built from source instead.
	Unavailable []string
	// Pins maps URLs and image references to hex-encoded sha256 digests. These extend or override
	// the catalog's pins.
	Pins map[string]string
	// Overrides maps component names to locally built binaries that replace them.
	Overrides map[string]string
	// Preload lists the user's own container images to preload.
	Preload []UserImage
	// Checkout is an optional Kubernetes source directory to compile instead of the Go modules.
	Checkout string
	Arch     string // GOARCH; "" for the host's
	OS       string // GOOS; "" for linux
}

// Values of Spec.Source, which selects where binaries and images come from.
const (
	SourceModules = "modules"
	SourceRelease = "release"
	// SourceAuto is like SourceRelease, except that the build compiles any file that it cannot
	// download.
	SourceAuto = "auto"
)

// Sources lists the valid values of Spec.Source.
var Sources = []string{SourceAuto, SourceRelease, SourceModules}

// The node image's manifest records one of these as the "source" of a user-supplied binary.
// SourceCheckout is followed by the commit hash.
const (
	SourceFile     = "file"
	SourceCheckout = "checkout "
)

// format is the version of the image format. Increment it whenever a change makes the same inputs
// produce a different image.
const format = 5

// Recipe lists the exact inputs of a node image build. A hash of its JSON identifies the image.
type Recipe struct {
	Format     int
	Kubernetes string
	Arch       string
	OS         string `json:",omitempty"` // "" means linux; only e2e test binaries use another OS
	Runtimes   []string
	// ChosenVersions has the full versions of the runtimes' products that are not the defaults.
	ChosenVersions map[string]string `json:",omitempty"`
	Graphs         []GraphInput
	Programs       []Program
	Roots          []Root
	Images         []ContainerImage
	UserImages     []UserImage `json:",omitempty"`
	RootFS         string      // digest of the embedded files
	// IsPartial is true if Spec.OnlyFolders was set.
	IsPartial bool `json:",omitempty"`
	// AskKubeadm is true if the Kubernetes version is not in the version table. The build then asks
	// kubeadm which etcd, CoreDNS and pause images to use. See WithImages.
	AskKubeadm bool `json:",omitempty"`

	// Base is the Debian image of the container in which the root file systems are built. Neither
	// this image nor the Debian package versions affect Digest.
	Base ContainerImage `json:"-"`
	// Unavailable is a copy of Spec.Unavailable, to be recorded in the manifest.
	Unavailable []string `json:"-"`
	pins        map[string]string

	// Toolchain is the Go version that compiles the binaries ("go1.26.8"). It does not affect
	// Digest, so upgrading Go does not force a new image.
	Toolchain string `json:"-"`

	Env    Env `json:"-"`
	digest string
	Steps  map[string]time.Duration `json:"-"` // time estimates, except for Go and root file system builds
}

// GraphInput holds the inputs of one "go build" run.
type GraphInput struct {
	Name, Version string
	Modules       []string
	Mod, Sum      string // digests of go.mod and go.sum
	CGO           bool
	Tags          []string
	LDFlags       string
	Packages      []string
	Own           map[string]string `json:",omitempty"` // source digests of the kluster binaries, by name
	// Schema is the Go package that generates the OpenAPI schema. It is needed only if the module does
	// not include the schema. See KubernetesVersion.Schema.
	Schema string `json:",omitempty"`
	// Corrections are those of the Graph.
	Corrections []Correction `json:",omitempty"`
	// Checkout is the digest of the local Kubernetes source tree. It is empty when the build uses the
	// published modules.
	Checkout string

	ModFile, SumFile []byte            `json:"-"`
	ownFile          map[string][]byte // source files of the kluster binaries, by path
	Tree             *checkout         `json:"-"`
	Estimate         time.Duration     `json:"-"`
	EarlierSums      []string          `json:"-"` // see Graph
}

// Kind says how a file in an image is obtained, such as by compiling or downloading it.
type Kind string

// Values of Kind.
const (
	KindModule  Kind = "module"
	KindC       Kind = "c"
	KindRelease Kind = "release"
	KindFile    Kind = "file"
	KindDebian  Kind = "debian"
	// KindText is a non-executable file copied unchanged from a module.
	KindText Kind = "text"
)

// Program is a binary or other file in an image, and where it is built or downloaded from.
type Program struct {
	Name, Version string
	Kind          Kind
	Source        string   // as recorded in the manifest
	Differs       string   `json:",omitempty"` // KindModule: how the binary differs from upstream's
	Graph         string   // KindModule, KindC, KindText
	Output        string   // KindModule: the file's name in go build's output
	File          string   // path in the Go module (KindC, KindText) or in Root (KindDebian)
	Root          string   `json:",omitempty"` // KindDebian
	URL, Member   string   // KindRelease
	Digest        string   // KindFile, and KindRelease if pinned
	Sums          *SumFile `json:",omitempty"` // KindRelease, if Digest is empty
	Target, Layer string
	Shared        bool `json:",omitempty"` // see Component

	Path string `json:"-"` // KindFile
	Pkg  string `json:"-"` // KindModule: the main package

	runtimes []string // see Component
}

// Digest returns a hash of the build inputs as "sha256:...". Equal digests mean equal images.
func (r *Recipe) Digest() string { return r.digest }

// Ref returns the image reference, such as "kluster/node:v1.36.3-0123456789ab".
func (r *Recipe) Ref() string {
	hex := r.digest[len("sha256:"):]
	return fmt.Sprintf("%s:%s-%s", nodespec.ImageRepository, imageTag(r.Kubernetes), hex[:12])
}

// Seal hashes r's current fields and stores the result for Digest to return.
func (r *Recipe) Seal() { r.digest = DigestOf(encode.JSON(r)) }

// Program returns the named Program, or nil.
func (r *Recipe) Program(name string) *Program {
	return named(r.Programs, name, func(p Program) string { return p.Name })
}

// LayersOf returns the entries of RuntimeLayers that the given container runtime needs.
func (r *Recipe) LayersOf(runtime string) []string {
	return slices.DeleteFunc(slices.Clone(RuntimeLayers), func(layer string) bool {
		return !slices.ContainsFunc(r.Programs, func(p Program) bool {
			return p.Layer == layer && (len(p.runtimes) == 0 || slices.Contains(p.runtimes, runtime))
		})
	})
}

// Graph returns the inputs of the named Go build, or nil.
func (r *Recipe) Graph(name string) *GraphInput {
	return named(r.Graphs, name, func(g GraphInput) string { return g.Name })
}

// Resolve pins every input of the requested image, without using the network. If spec is invalid,
// it returns an *UnknownVersionError or a *SpecError.
func Resolve(ctx context.Context, spec Spec, env Env) (*Recipe, error) {
	c, err := LoadCatalog()
	if err != nil {
		return nil, err
	}
	return ResolveFrom(ctx, c, spec, env)
}

// SumFile is upstream's checksum file for a release.
type SumFile struct {
	URL          string
	Signature    string   // SignatureInside, the URL of a detached OpenPGP signature, or ""
	Keys         string   // digest of the file with the signers' public keys
	Fingerprints []string // trusted primary keys

	Armored []byte `json:"-"`
}

// SignatureInside is the value of SumFile.Signature for a clearsigned checksum file.
const SignatureInside = "clearsigned"

// SumForm matches a hex-encoded sha256.
var SumForm = regexp.MustCompile(`^[0-9a-f]{64}$`)

// trust describes how the download is verified, for the node image's manifest.
func (s *SumFile) trust() string {
	if s.Signature == "" {
		return "upstream's checksum"
	}
	return "sha256 signed by " + strings.Join(s.Fingerprints, " or ")
}

// BuildFlags returns the go build flags that affect the output.
func (g *GraphInput) BuildFlags() []string {
	flags := []string{"-trimpath", "-buildvcs=false", noDebugInfo, "-ldflags=" + g.LDFlags}
	if g.Tree == nil {
		flags = append(flags, "-mod=readonly")
	}
	if len(g.Tags) > 0 {
		flags = append(flags, "-tags="+strings.Join(g.Tags, ","))
	}
	return flags
}

// FileKey returns a cache key for one of the build's source files.
func (g *GraphInput) FileKey(file string) (string, error) {
	if g.Tree == nil {
		return g.Version + " " + g.Sum, nil
	}
	digest, err := DigestFile(filepath.Join(g.Tree.Dir, file))
	if err != nil {
		return "", fmt.Errorf("reading the checkout: %w", err)
	}
	return digest, nil
}

// noDebugInfo skips generating DWARF, which the linker would strip anyway. The Makefile uses it too,
// so that shared packages are compiled only once.
const noDebugInfo = "-gcflags=all=-dwarf=false"
