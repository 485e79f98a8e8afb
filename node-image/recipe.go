package nodeimage

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/quickgo"
)

// Spec is the node image that is wanted.
type Spec struct {
	Kubernetes string   // "v1.36.3"; "" for the default
	Runtimes   []string // "containerd"
	// Conformance: the container images of Kubernetes' conformance tests are
	// preloaded too.
	Conformance bool
	// Extra are layers of programs that node images have only when they are asked for.
	Extra []string
	// Source of the binaries and images: SourceModules (also for ""), SourceRelease or SourceAuto.
	Source string
	// Unavailable are URLs and image references to build from source instead of downloading.
	Unavailable []string
	// Pins add to or replace the catalog's pins: sha256 in hex, by URL or image reference.
	Pins map[string]string
	// Overrides are locally built programs: component name to file.
	Overrides map[string]string
	// Checkout is a folder with Kubernetes' own source to build its programs
	// from instead of the published modules; "" for none.
	Checkout string
	Arch     string // as Go names it; "" for this machine's
	OS       string // as Go names it; "" for linux
}

// Sources of programs.
const (
	SourceModules = "modules"
	SourceRelease = "release"
	// SourceAuto resolves like SourceRelease. A build then compiles what cannot be downloaded.
	SourceAuto = "auto"
)

// Sources are the values of Spec.Source.
var Sources = []string{SourceAuto, SourceRelease, SourceModules}

// What the manifest calls the source of programs that are no release: the first is the
// whole of it, the second its beginning.
const (
	SourceFile     = "file"
	SourceCheckout = "checkout "
)

// format changes when the same inputs give another image.
const format = 4

// Recipe is a node image with every input pinned. The exported fields are what
// its digest is made of.
type Recipe struct {
	Format     int
	Kubernetes string
	Arch       string
	OS         string `json:",omitempty"` // "" for linux; only e2e suites are built for others
	Runtimes   []string
	Graphs     []GraphInput
	Programs   []Program
	Roots      []Root
	Images     []ContainerImage
	RootFS     string // digest of the embedded files
	// AskKubeadm is set for a version that is not in the table: its kubeadm names the etcd,
	// CoreDNS and pause images. See WithImages.
	AskKubeadm bool `json:",omitempty"`

	// Base is the Debian image in which roots are installed. Like the versions of Debian's
	// packages, it is not part of the digest.
	Base ContainerImage `json:"-"`
	// Unavailable is Spec.Unavailable, for the manifest.
	Unavailable []string `json:"-"`
	pins        map[string]string

	// Toolchain compiles it ("go1.26.8"). It is not among the fields above: a newer Go is
	// no reason for another image.
	Toolchain string `json:"-"`

	Env    Env `json:"-"`
	digest string
	Steps  map[string]time.Duration `json:"-"` // that the fields do not tell of, with estimates
}

// GraphInput is what one run of "go build" depends on.
type GraphInput struct {
	Name, Version string
	Modules       []string
	Mod, Sum      string // digests of go.mod and go.sum
	CGO           bool
	Tags          []string
	LDFlags       string
	Packages      []string
	Own           map[string]string `json:",omitempty"` // digests of programs of our own
	// Schema makes a file that the module lacks; see KubernetesVersion.
	Schema string `json:",omitempty"`
	// Checkout is the digest of a source tree built instead of the modules.
	Checkout string

	ModFile, SumFile []byte            `json:"-"`
	ownFile          map[string][]byte // their files, by path
	Tree             *checkout         `json:"-"`
	Estimate         time.Duration     `json:"-"`
	EarlierSums      []string          `json:"-"` // see Graph
}

// Kind says where a program comes from.
type Kind string

// The kinds.
const (
	KindModule  Kind = "module"
	KindC       Kind = "c"
	KindRelease Kind = "release"
	KindFile    Kind = "file"
	KindDebian  Kind = "debian"
	// KindText is a file of a module as it is, no program.
	KindText Kind = "text"
)

// Program is a component with its source resolved.
type Program struct {
	Name, Version string
	Kind          Kind
	Source        string   // as the manifest says it
	Differs       string   `json:",omitempty"` // how a KindModule differs from upstream's binary
	Graph         string   // KindModule, KindC, KindText
	Output        string   // KindModule: the file's name in go build's output
	File          string   // KindC, KindText: the file in the module; KindDebian: the file in Root
	Root          string   `json:",omitempty"` // KindDebian
	URL, Member   string   // KindRelease
	Image         bool     `json:",omitempty"` // Deprecated: always false
	Digest        string   // KindFile, and KindRelease where it is pinned
	Sums          *SumFile `json:",omitempty"` // KindRelease where Digest is not
	Target, Layer string
	Shared        bool `json:",omitempty"` // see Component

	Path string `json:"-"` // KindFile
	Pkg  string `json:"-"` // KindModule: what it is compiled from

	runtimes []string // see Component
}

// Digest is the recipe's own, "sha256:...": equal recipes, equal images.
func (r *Recipe) Digest() string { return r.digest }

// Ref is the image's name, "kluster/node:v1.36.3-0123456789ab".
func (r *Recipe) Ref() string {
	hex := r.digest[len("sha256:"):]
	return fmt.Sprintf("%s:%s-%s", nodespec.ImageRepository, imageTag(r.Kubernetes), hex[:12])
}

// Seal settles the digest.
func (r *Recipe) Seal() { r.digest = DigestOf(encode.JSON(r)) }

// Program finds a program by name, nil if there is none.
func (r *Recipe) Program(name string) *Program {
	return named(r.Programs, name, func(p Program) string { return p.Name })
}

// LayersOf are those of RuntimeLayers that hold a program of a runtime.
func (r *Recipe) LayersOf(runtime string) []string {
	return slices.DeleteFunc(slices.Clone(RuntimeLayers), func(layer string) bool {
		return !slices.ContainsFunc(r.Programs, func(p Program) bool {
			return p.Layer == layer && (len(p.runtimes) == 0 || slices.Contains(p.runtimes, runtime))
		})
	})
}

// Graph finds a module graph by name, nil if there is none.
func (r *Recipe) Graph(name string) *GraphInput {
	return named(r.Graphs, name, func(g GraphInput) string { return g.Name })
}

// Resolve pins every input of the image that spec asks for, without network.
// It returns *UnknownVersionError or *SpecError.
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
	Fingerprints []string // of the signers' primary keys

	Armored []byte `json:"-"`
}

// SignatureInside is the Signature of a SumFile that holds its own.
const SignatureInside = "clearsigned"

// SumForm is a sha256 in hexadecimal digits.
var SumForm = regexp.MustCompile(`^[0-9a-f]{64}$`)

// trust is what the manifest says of a file that was compared with s.
func (s *SumFile) trust() string {
	if s.Signature == "" {
		return "upstream's checksum"
	}
	return "sha256 signed by " + strings.Join(s.Fingerprints, " or ")
}

// BuildFlags are the flags of go that decide what is built.
func (g *GraphInput) BuildFlags() []string {
	flags := []string{"-trimpath", "-buildvcs=false", quickgo.NoDebugInfo, "-ldflags=" + g.LDFlags}
	if g.Tree == nil {
		flags = append(flags, "-mod=readonly")
	}
	if len(g.Tags) > 0 {
		flags = append(flags, "-tags="+strings.Join(g.Tags, ","))
	}
	return flags
}

// FileKey pins a file of the graph's first module.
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
