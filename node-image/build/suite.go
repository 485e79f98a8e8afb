package build

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"

	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// SuiteSpec describes the requested e2e suite.
type SuiteSpec struct {
	Kubernetes string // "v1.36.3"; "" for the default
	// Source selects whether the binaries are downloaded or compiled, as in nodeimage.Spec.
	Source string
	// Checkout is a Kubernetes source directory to build from. It may be empty.
	Checkout string
	Arch     string // GOARCH; "" for the host's
	OS       string // GOOS; "" for linux
}

// Suite is the set of files that an e2e run needs on the host.
type Suite struct {
	// Dir is the cache directory with the suite's files. Hold the cache.UseCache lock to read it.
	Dir        string `json:"-"`
	Kubernetes string // "v1.36.3"
	Parts      []SuitePart
	// OS and Arch are the platform of the binaries. An empty OS means linux. Arch is empty if an
	// older kluster release built the suite; the bundle that the suite came in has the value.
	OS, Arch string `json:",omitempty"`
}

// Path returns the path of a suite file such as "e2e.test", or "" if the suite does not have it.
func (s Suite) Path(part string) string {
	if !slices.ContainsFunc(s.Parts, func(p SuitePart) bool { return p.Name == part }) {
		return ""
	}
	if part != PartSpecs {
		part += nodeimage.Exe(s.OS)
	}
	return filepath.Join(s.Dir, part)
}

// SuitePart is a file of a Suite.
type SuitePart struct {
	Name    string // PartTests, "ginkgo" ...
	Version string
	Source  string // as in ComponentRecord.Source
	Digest  string // "sha256:..."
	// StandIn describes how this file differs from the upstream release, or is empty if it does not.
	StandIn string
}

// Names of files in an e2e suite. Helper binaries, such as ginkgo, are in SuiteTable.Programs.
const (
	// PartTests is upstream's e2e test binary.
	PartTests = "e2e.test"
	// PartNodeTests is upstream's test binary for a single node.
	PartNodeTests = "e2e_node.test"
	// PartMain is a test binary that only the suites of earlier releases have.
	PartMain = "kluster-e2e.test"
	// PartSpecs lists the conformance specs.
	PartSpecs = "conformance.yaml"
)

// MakeSuite builds or downloads the binaries and other files of an e2e suite, using the cache if
// possible. It returns the same errors as Resolve and Build.
func MakeSuite(ctx context.Context, spec SuiteSpec, opts Options) (Suite, error) {
	opts.Arch = "" // opts.Arch is for nodes, but the suite runs on the host
	return makeSuiteOf(ctx, spec, e2eTable, opts)
}

// MakeNodeSuite is like MakeSuite, for the node suite. Its binaries are for the nodes' platform.
func MakeNodeSuite(ctx context.Context, spec SuiteSpec, opts Options) (Suite, error) {
	return makeSuiteOf(ctx, spec, nodeTable, opts)
}

// tableOf selects a suite in the catalog.
type tableOf func(*nodeimage.Catalog) nodeimage.SuiteTable

func e2eTable(c *nodeimage.Catalog) nodeimage.SuiteTable  { return c.Suite }
func nodeTable(c *nodeimage.Catalog) nodeimage.SuiteTable { return c.NodeSuite }

// testsOf returns the name of a suite's test binary.
func testsOf(table nodeimage.SuiteTable) string { return path.Base(table.Test) + ".test" }

func makeSuiteOf(ctx context.Context, spec SuiteSpec, choose tableOf, opts Options) (Suite, error) {
	wanted := nodeimage.Spec{Kubernetes: spec.Kubernetes, Source: spec.Source, Checkout: spec.Checkout, Arch: spec.Arch, OS: spec.OS}
	return withFallback(wanted, opts, func(wanted nodeimage.Spec, opts Options) (Suite, error) {
		return makeSuite(ctx, wanted, choose, opts)
	})
}

func makeSuite(ctx context.Context, spec nodeimage.Spec, choose tableOf, opts Options) (Suite, error) {
	outputs, err := cache.Open(opts.CacheDir)
	if err != nil {
		return Suite{}, err
	}
	x, err := resolveSuite(ctx, spec, choose, opts.env)
	if err != nil {
		return Suite{}, err
	}
	table := choose(x.C)
	output := suiteOutput(x, table)
	dir, err := outputs.Find(output, func(dir string) bool {
		s, err := openSuite(dir)
		if err != nil || s.Path(testsOf(table)) == "" {
			return false
		}
		return s.Kubernetes == x.R.Kubernetes && s.OS == x.R.OS && cmp.Or(s.Arch, x.R.Arch) == x.R.Arch
	})
	if dir == "" && err == nil {
		dir, err = publishedOutput(ctx, outputs, output, opts)
	}
	if err != nil {
		return Suite{}, err
	}
	if dir != "" {
		return openSuite(dir)
	}
	b, err := newBuilder(ctx, x.R, opts)
	if err != nil {
		return Suite{}, err
	}
	s := suiteBuild{builder: b, table: table, graph: x.R.Graph(table.Graph)}
	if dir, err = outputs.Get(ctx, output, func(dir string) error { return s.build(ctx, dir) }); err != nil {
		return Suite{}, err
	}
	return openSuite(dir)
}

// suiteOutput returns the name of an e2e suite's cache entry, which includes a hash of its inputs.
func suiteOutput(x *nodeimage.Resolver, table nodeimage.SuiteTable) string {
	x.R.Seal()
	return cache.OutputName("suite", struct {
		Recipe string
		Table  nodeimage.SuiteTable
	}{x.R.Digest(), table})
}

// suiteFileName is the JSON file that lists the contents of a cached e2e suite.
const suiteFileName = ".suite.json"

// openSuite reads a cached suite.
func openSuite(dir string) (Suite, error) {
	s := Suite{Dir: dir}
	if err := readJSON(filepath.Join(dir, suiteFileName), &s); err != nil {
		return Suite{}, fmt.Errorf("reading the e2e suite: %w", err)
	}
	return s, nil
}

// resolveSuite decides which e2e binaries to download or compile, and at which versions.
func resolveSuite(ctx context.Context, spec nodeimage.Spec, choose tableOf, env nodeimage.Env) (*nodeimage.Resolver, error) {
	x, err := nodeimage.Begin(ctx, spec, env)
	if err != nil {
		return nil, err
	}
	table := choose(x.C)
	x.Components = table.Programs
	if !slices.ContainsFunc(table.Downloads, func(c nodeimage.Component) bool { return !x.Published(c) }) {
		x.Components = slices.Concat(x.Components, table.Downloads)
	} else {
		x.Spec.Unavailable = append(slices.Clip(x.Spec.Unavailable), x.URLs(table.Downloads)...) // compile ginkgo too, because it must match the tests
		x.R.Steps[testStep(testsOf(table))] = table.Estimate
	}
	x.Compiled = x.Components
	if err := x.Pin(); err != nil {
		return nil, err
	}
	return x, setDependencyVersions(x.R)
}

// setDependencyVersions reads from go.mod the version and module of each binary that is built from
// a Kubernetes dependency, such as ginkgo, and stores them in r.Programs.
func setDependencyVersions(r *nodeimage.Recipe) error {
	for i := range r.Programs {
		p := &r.Programs[i]
		if p.Kind != nodeimage.KindModule || strings.HasPrefix(p.Pkg, r.Graph(p.Graph).Modules[0]+"/") {
			continue
		}
		f, err := modfile.ParseLax(p.Graph, r.Graph(p.Graph).ModFile, nil)
		if err != nil {
			return fmt.Errorf("parsing the go.mod of %s: %w", p.Graph, err)
		}
		at := slices.IndexFunc(f.Require, func(q *modfile.Require) bool { return strings.HasPrefix(p.Pkg, q.Mod.Path+"/") })
		if at < 0 {
			return fmt.Errorf("no module in the go.mod of %s provides package %s", p.Graph, p.Pkg)
		}
		p.Version = f.Require[at].Mod.Version
		if r.Graph(p.Graph).Tree == nil {
			p.Source = "module " + f.Require[at].Mod.String()
		}
	}
	return nil
}

type suiteBuild struct {
	*builder
	table nodeimage.SuiteTable
	graph *nodeimage.GraphInput
}

// suiteFile is a built or downloaded file and its path in the cache.
type suiteFile struct {
	SuitePart
	from string
}

// build builds or downloads the e2e suite's files and hard-links them into dir. Binaries are
// compiled one at a time, so that later ones reuse the Go build cache.
func (s *suiteBuild) build(ctx context.Context, dir string) error {
	files, err := s.components(ctx)
	if err != nil {
		return err
	}
	if s.r.Program(testsOf(s.table)) == nil {
		compiled, err := s.compile(ctx)
		if err != nil {
			return err
		}
		files = append(files, compiled...)
	}
	out := Suite{Dir: dir, Kubernetes: s.r.Kubernetes, OS: s.r.OS, Arch: s.r.Arch}
	for _, f := range files {
		if s.graph != nil && s.graph.Tree != nil && f.StandIn == "" {
			f.StandIn = "not a Kubernetes release: " + s.graph.Tree.Source()
		}
		out.Parts = append(out.Parts, f.SuitePart)
		if err := os.Link(f.from, out.Path(f.Name)); err != nil {
			return err
		}
	}
	return writeJSON(filepath.Join(dir, suiteFileName), out)
}

// compile builds the test binary from source and copies the list of conformance specs.
func (s *suiteBuild) compile(ctx context.Context) ([]suiteFile, error) {
	tests, err := s.testBinary(ctx, testsOf(s.table), s.table.Test)
	if err != nil {
		return nil, err
	}
	if s.table.Specs == "" {
		return []suiteFile{tests}, nil
	}
	specs, err := s.imageFile(ctx, nil, nodeimage.ImageFile{Graph: s.graph.Name, File: s.table.Specs})
	part := SuitePart{Name: PartSpecs, Version: s.graph.Version, Source: s.testSource(), Digest: specs.Digest}
	return []suiteFile{tests, {part, specs.from}}, err
}

// components builds or downloads every binary in b.r.Programs.
func (b *builder) components(ctx context.Context) ([]suiteFile, error) {
	p, err := b.parts(ctx)
	if err != nil {
		return nil, err
	}
	var out []suiteFile
	for _, prog := range b.r.Programs {
		from, digest, err := b.binary(ctx, p, prog.Name)
		if err != nil {
			return nil, err
		}
		out = append(out, suiteFile{SuitePart{Name: prog.Name, Version: prog.Version, Source: prog.Source, Digest: digest}, from})
	}
	return out, nil
}

func testStep(name string) string { return "test-" + name }

// testBinary compiles a package's test binary.
func (s *suiteBuild) testBinary(ctx context.Context, name, pkg string) (suiteFile, error) {
	graph := *s.graph
	graph.Packages = []string{pkg}
	dir, err := s.step(ctx, testStep(name), s.source.inputsOf(graph), func(dir string) error {
		s.source.announce([]string{name}, s.stepTimer.estimate(testStep(name)))
		return s.source.compileTests(ctx, &graph, filepath.Join(dir, name))
	})
	if err != nil {
		return suiteFile{}, err
	}
	part := SuitePart{Name: name, Version: s.graph.Version, Source: s.testSource()}
	part.Digest, err = cachedDigest(filepath.Join(dir, name))
	return suiteFile{part, filepath.Join(dir, name)}, err
}

func (s *suiteBuild) testSource() string {
	if s.graph.Tree != nil {
		return s.graph.Tree.Source()
	}
	return fmt.Sprintf("module %s@%s", s.graph.Modules[0], s.graph.Version)
}
