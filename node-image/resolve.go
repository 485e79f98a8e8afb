package nodeimage

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// SpecError reports an invalid or unsupported field of a Spec.
type SpecError struct{ Field, Reason string }

// FieldKubernetes is the SpecError.Field for a Kubernetes version that cannot be compiled.
const FieldKubernetes = "kubernetes version"

func (e *SpecError) Error() string { return e.Field + ": " + e.Reason }

// ExitCode returns the exit status for invalid input.
func (e *SpecError) ExitCode() int { return exitBadInput }

// ResolveFrom is like Resolve, but uses the given catalog.
func ResolveFrom(ctx context.Context, c *Catalog, spec Spec, env Env) (*Recipe, error) {
	x, err := c.Begin(ctx, spec, env)
	if err != nil {
		return nil, err
	}
	x.R.Runtimes = x.Spec.Runtimes
	if len(spec.OnlyFolders) > 0 {
		return x.resolveFolders()
	}
	for _, name := range x.R.Runtimes {
		x.R.Steps[StoreStep(name)] = storeEstimate
	}
	x.PickPreloaded()
	x.use(x.onNode)
	if x.Spec.Conformance {
		if err := c.HasConformance(x.K); err != nil {
			return nil, err
		}
	}
	if err := x.Pin("node"); err != nil {
		return nil, err
	}
	if err := x.userImages(); err != nil {
		return nil, err
	}
	x.R.RootFS = rootfsDigest()
	x.R.AskKubeadm = x.K.Like != "" && x.tree == nil
	x.R.Seal()
	return x.R, nil
}

// resolveFolders resolves an image that has only the binaries in Spec.OnlyFolders.
func (x *Resolver) resolveFolders() (*Recipe, error) {
	x.use(func(comp Component) bool {
		return x.onNode(comp) && slices.Contains(x.Spec.OnlyFolders, ProgramFolder(comp.Layer))
	})
	if err := x.Pin(); err != nil {
		return nil, err
	}
	x.R.IsPartial = true
	x.R.Seal()
	return x.R, nil
}

// check fills in the defaults of spec and returns *SpecError if it is invalid.
func (c *Catalog) check(spec *Spec) error {
	spec.Arch, spec.Source = cmp.Or(spec.Arch, runtime.GOARCH), cmp.Or(spec.Source, SourceModules)
	if triplets[spec.Arch] == "" {
		return &SpecError{"arch", fmt.Sprintf("%q is not supported: must be amd64 or arm64", spec.Arch)}
	}
	if spec.OS == "linux" {
		spec.OS = ""
	}
	if !slices.Contains(Sources, spec.Source) {
		return &SpecError{"source", fmt.Sprintf("%q must be %s or a directory", spec.Source, strings.Join(Sources, ", "))}
	}
	for name := range spec.Overrides {
		if c.Component(name) == nil {
			return &SpecError{"component", fmt.Sprintf("unknown name %q; valid names: %s", name, strings.Join(c.names(), ", "))}
		}
	}
	return nil
}

func (c *Catalog) names() []string {
	var out []string
	for _, x := range c.Components {
		out = append(out, x.Name)
	}
	slices.Sort(out)
	return out
}

// Resolver works out the exact build inputs for a requested node image.
type Resolver struct {
	C    *Catalog
	K    KubernetesVersion
	Spec Spec
	R    *Recipe
	tree *checkout // nil unless Spec.Checkout is set

	// Components and Containers are the binaries and container images to include. Compiled lists the
	// binaries to compile, which may include unneeded ones in order to match a cached build.
	Components, Compiled []Component
	Containers           []ContainerImage
}

// Begin returns a new Resolver for the embedded components.yaml. If spec is invalid, it returns an
// *UnknownVersionError or a *SpecError.
func Begin(ctx context.Context, spec Spec, env Env) (*Resolver, error) {
	c, err := LoadCatalog()
	if err != nil {
		return nil, err
	}
	return c.Begin(ctx, spec, env)
}

// Begin is like the package-level Begin, but uses c instead of the embedded components.yaml.
func (c *Catalog) Begin(ctx context.Context, spec Spec, env Env) (*Resolver, error) {
	if err := c.check(&spec); err != nil {
		return nil, err
	}
	x := &Resolver{C: c, Spec: spec}
	if err := x.version(ctx); err != nil {
		return nil, err
	}
	chosen, err := x.chooseRuntimes()
	if err != nil {
		return nil, &SpecError{"runtime", err.Error()}
	}
	x.R = &Recipe{Format: format, Kubernetes: x.K.Version, Arch: spec.Arch, OS: spec.OS, Env: env.WithDefaults(), Steps: map[string]time.Duration{}}
	x.R.ChosenVersions, x.R.Unavailable, x.R.pins = chosen, spec.Unavailable, map[string]string{}
	maps.Copy(x.R.pins, c.ImageDigests)
	maps.Copy(x.R.pins, spec.Pins)
	x.R.Base = x.R.pulled(ContainerImage{Ref: c.Base}, c.Base)
	return x, nil
}

// Pin determines the exact build inputs of the selected components and images, and stores them in
// x.R. The arguments name additional Debian root file systems to build.
func (x *Resolver) Pin(roots ...string) error {
	for _, comp := range x.Components {
		p, err := x.program(comp)
		if err != nil {
			return err
		}
		x.R.Programs = append(x.R.Programs, p)
	}
	if err := x.graphs(); err != nil {
		return err
	}
	x.roots(roots)
	x.images()
	return nil
}

// onNode reports whether a component is installed in the node's root file system.
func (x *Resolver) onNode(comp Component) bool {
	wanted := func(name string) bool { return slices.Contains(x.Spec.Runtimes, name) }
	if comp.OnDemand && !slices.Contains(x.Spec.Extra, comp.Layer) {
		return false
	}
	return comp.Target != "" && (len(comp.Runtimes) == 0 || slices.ContainsFunc(comp.Runtimes, wanted))
}

// use selects the components that the selected images contain, plus those that match the predicate.
func (x *Resolver) use(also func(Component) bool) {
	used := map[string]bool{}
	for _, img := range x.Containers {
		for _, f := range img.Files {
			used[f.Component] = true
		}
	}
	for _, comp := range x.C.Components {
		if used[comp.Name] || also(comp) {
			x.Components = append(x.Components, comp)
		}
	}
	x.Compiled = x.Components
}

// version looks up the requested Kubernetes version in the version table. If the spec names a
// checkout but no version, the checkout's minor version is used.
func (x *Resolver) version(ctx context.Context) (err error) {
	if x.Spec.Checkout != "" {
		if x.tree, err = openCheckout(ctx, x.Spec.Checkout); err != nil {
			return err
		}
	}
	if x.tree != nil && x.Spec.Kubernetes == "" {
		x.K, err = x.C.entryFor(x.tree)
	} else {
		x.K, err = x.C.Find(x.Spec.Kubernetes)
	}
	if err == nil && x.tree != nil && x.tree.version == "" {
		x.tree.version = x.K.Version + "+" + x.tree.commit[:14]
	}
	return err
}

// fromTree reports whether g is compiled from the user's Kubernetes checkout.
func (x *Resolver) fromTree(g *Graph) bool { return g != nil && g.Staging && x.tree != nil }

// Expand fills in the placeholders of components.yaml.
func (x *Resolver) Expand(s, name, version string) string {
	number := strings.TrimPrefix(version, "v")
	parts := append(strings.SplitN(number, ".", 3), "", "")
	if strings.Contains(number, "-") {
		parts[1] += "+" // Kubernetes uses "+" to mark a build between releases
	}
	out := strings.NewReplacer("{os}", cmp.Or(x.Spec.OS, "linux"), "{exe}", Exe(x.Spec.OS), "{channel}", channel(x.K.Version),
		"{uname}", strings.TrimSuffix(triplets[x.Spec.Arch], "-linux-gnu"), "{version}", version, "{number}", number,
		"{short}", strings.TrimSuffix(number, ".0"), "{major}", parts[0], "{minor}", parts[1],
		"{kubernetes}", imageTag(x.K.Version), "{arch}", x.Spec.Arch, "{name}", name, "{triplet}", triplets[x.Spec.Arch],
		"{commit}", cmp.Or(x.tree.commitID(), x.K.Commit), "{state}", x.tree.treeState()).Replace(s)
	return versionOf.ReplaceAllStringFunc(out, func(m string) string {
		return strings.TrimPrefix(x.C.VersionOf(m[1:len(m)-1], x.K), "v")
	})
}

// triplets maps GOARCH to Debian's multiarch triplet.
var triplets = map[string]string{"amd64": "x86_64-linux-gnu", "arm64": "aarch64-linux-gnu"}

// versionOf matches a placeholder such as {etcd}, which expands to that dependency's version
// without the leading "v".
var versionOf = regexp.MustCompile(`\{[a-z-]+\}`)

// graphs adds the required Go builds to x.R. A build still compiles binaries that the user has
// replaced, because changing its package list would cause a cache miss.
func (x *Resolver) graphs() error {
	needed := map[string]bool{}
	for _, p := range x.R.Programs {
		needed[p.Graph] = true
	}
	for _, img := range x.Containers {
		for _, file := range img.Files {
			needed[file.Graph] = true
		}
	}
	for _, g := range x.C.Graphs {
		if !needed[g.Name] {
			continue
		}
		in, err := x.Graph(g)
		if err != nil {
			return err
		}
		x.R.Graphs = append(x.R.Graphs, in)
	}
	return nil
}

// Graph returns the exact inputs for compiling g: version, packages, flags, go.mod and go.sum.
func (x *Resolver) Graph(g Graph) (GraphInput, error) {
	if x.K.Like != "" && g.Staging && x.tree == nil {
		return GraphInput{}, &SpecError{FieldKubernetes, fmt.Sprintf("%s can be downloaded but not compiled; the nearest version that can be compiled is %s", x.K.Version, x.K.Like)}
	}
	if slices.Contains(x.K.Without, g.Name) && !x.fromTree(&g) {
		return GraphInput{}, &SpecError{FieldKubernetes, fmt.Sprintf("%s cannot be built for %s", g.Name, x.K.Version)}
	}
	if err := x.checkCompilable(g.Product, g.Version); err != nil {
		return GraphInput{}, err
	}
	version := x.C.VersionOf(g.Name, x.K)
	in := GraphInput{Name: g.Name, Version: version, Modules: g.Modules, CGO: g.CGO, Tags: g.Tags, Estimate: g.Estimate, EarlierSums: g.EarlierSums}
	if x.fromTree(&g) {
		in.Tree, in.ModFile, in.Checkout, in.Version = x.tree, x.tree.mod, x.tree.digest, x.tree.version
	}
	in.LDFlags = x.ldflags(g, in.Version)
	for _, comp := range x.Compiled {
		if comp.Graph == g.Name && comp.Package != "" && !x.Published(comp) {
			in.Packages = append(in.Packages, comp.Package)
		}
	}
	if in.Tree != nil {
		return in, nil
	}
	if g.Staging {
		in.Schema = x.K.Schema
	}
	in.Corrections = g.Corrections
	if err := in.addOwn(x.ownOf(g)); err != nil {
		return in, err
	}
	dir := path.Join("modules", g.PinName(version)) + "/"
	var err error
	in.ModFile, err = fs.ReadFile(configs.Modules, dir+"mod")
	if err == nil {
		in.SumFile, err = fs.ReadFile(configs.Modules, dir+"sum")
	}
	if err != nil {
		return in, fmt.Errorf("reading go.mod and go.sum for %s %s: %w; generate them with 'go run ./node-image/modgen'", g.Name, version, err)
	}
	in.Mod, in.Sum = DigestOf(in.ModFile), DigestOf(in.SumFile)
	return in, nil
}

// ownOf returns the kluster main packages in g.Own that must be compiled. It skips those whose
// binary is unused or is downloaded instead.
func (x *Resolver) ownOf(g Graph) []string {
	return slices.DeleteFunc(slices.Clone(g.Own), func(own string) bool {
		return !slices.ContainsFunc(x.Compiled, func(c Component) bool {
			return c.Own == own && !x.Published(c)
		})
	})
}

func (x *Resolver) ldflags(g Graph, version string) string {
	flags := []string{"-s", "-w"}
	if g.Static {
		flags = append(flags, "-extldflags=-static")
	}
	if slices.Contains(g.OldLinknames, version) {
		flags = append(flags, "-checklinkname=0")
	}
	if x.differs(&g) != "" {
		version += nodespec.Modified
	}
	fixed := len(flags)
	stamp := maps.Clone(g.Stamp)
	if x.fromTree(&g) || x.K.Commit != "" {
		maps.Copy(stamp, g.StampCheckout)
	}
	for name, value := range stamp {
		flags = append(flags, "-X="+name+"="+x.Expand(value, "", version))
	}
	slices.Sort(flags[fixed:])
	return strings.Join(flags, " ")
}

// roots selects the Debian root file systems to build: the named ones, those that components and
// images use, and the one with a C compiler if needed.
func (x *Resolver) roots(names []string) {
	used := map[string]bool{BuilderRoot: slices.ContainsFunc(x.R.Graphs, func(g GraphInput) bool { return g.CGO && len(g.Packages) > 0 })}
	for _, name := range names {
		used[name] = true
	}
	for _, p := range x.R.Programs {
		used[p.Root] = true
		used[BuilderRoot] = used[BuilderRoot] || p.Kind == KindC
	}
	for _, img := range x.Containers {
		used[img.Root] = true
		for _, e := range img.Extract {
			used[e.Root] = true
		}
	}
	for _, r := range x.C.Roots {
		if used[r.Name] {
			x.R.Roots = append(x.R.Roots, r)
		}
	}
}

// StoreStep returns the name of the step that builds a runtime's image store.
func StoreStep(runtime string) string { return "store-" + runtime }

const storeEstimate = 30 * time.Second
