package build

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"

	"github.com/kluster-project/kluster/internal/encode"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// SuiteSpec is the e2e suite that is wanted.
type SuiteSpec struct {
	Kubernetes string // "v1.36.3"; "" for the default
	// Source of the programs that upstream publishes; see Spec.Source.
	Source string
	// Checkout is a folder with Kubernetes' own source to build from; "" for none.
	Checkout string
	Arch     string // as Go names it; "" for this machine's
	OS       string // as Go names it; "" for linux
	// Main is the source of kluster's own test program around Kubernetes' test
	// packages, by file name; nil leaves it out, and so does a downloaded suite.
	Main map[string][]byte
}

// Suite is what an e2e run needs on the host.
type Suite struct {
	// Dir is a folder of the cache that holds the parts by name. See UseCache.
	Dir        string `json:"-"`
	Kubernetes string // its version, "v1.36.3"
	Parts      []SuitePart
	// OS and Arch are the platform of the binaries. OS is "" for linux; Arch is "" in the
	// suites of older releases, whose bundles name it.
	OS, Arch string `json:",omitempty"`
}

// Path returns the file of a part, or "" if the suite does not have it.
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
	Source  string // as ComponentRecord says it
	Digest  string // "sha256:..."
	// StandIn says how it differs from upstream's; "" if it does not.
	StandIn string
}

// The parts of a suite besides the catalog's programs.
const (
	// PartTests is upstream's own test program.
	PartTests = "e2e.test"
	// PartMain is made of SuiteSpec.Main.
	PartMain = "kluster-e2e.test"
	// PartSpecs lists the conformance specs.
	PartSpecs = "conformance.yaml"
)

const mainStandIn = "kluster's own main around the unmodified test packages of Kubernetes: it tells which spec runs, and orders specs by duration"

// MakeSuite makes the parts of an e2e suite, from the cache where it can. It
// returns the errors of Resolve and Build.
func MakeSuite(ctx context.Context, spec SuiteSpec, opts Options) (Suite, error) {
	opts.Arch = "" // that of nodes; the suite runs on the host
	wanted := nodeimage.Spec{Kubernetes: spec.Kubernetes, Source: spec.Source, Checkout: spec.Checkout, Arch: spec.Arch, OS: spec.OS}
	return withFallback(wanted, opts, func(wanted nodeimage.Spec, opts Options) (Suite, error) {
		return makeSuite(ctx, wanted, spec.Main, opts)
	})
}

func makeSuite(ctx context.Context, spec nodeimage.Spec, main map[string][]byte, opts Options) (Suite, error) {
	outputs, err := cache.Open(opts.CacheDir)
	if err != nil {
		return Suite{}, err
	}
	x, err := resolveSuite(ctx, spec, main, opts.env)
	if err != nil {
		return Suite{}, err
	}
	output := suiteOutput(x, main)
	dir, err := outputs.Find(output, func(dir string) bool {
		s, err := openSuite(dir)
		return err == nil && s.Kubernetes == x.R.Kubernetes && s.OS == x.R.OS && cmp.Or(s.Arch, x.R.Arch) == x.R.Arch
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
	s := suiteBuild{builder: b, table: x.C.Suite, graph: x.R.Graph(x.C.Suite.Graph), main: main}
	if dir, err = outputs.Get(ctx, output, func(dir string) error { return s.build(ctx, dir) }); err != nil {
		return Suite{}, err
	}
	return openSuite(dir)
}

// suiteOutput names the output that a suite is, by all that it is made of.
func suiteOutput(x *nodeimage.Resolver, main map[string][]byte) string {
	x.R.Seal()
	return cache.OutputName("suite", struct {
		Recipe string
		Table  nodeimage.SuiteTable
		Main   map[string][]byte
	}{x.R.Digest(), x.C.Suite, main})
}

// suiteFileName lies beside the parts and says what they are.
const suiteFileName = ".suite.json"

// openSuite reads a suite of the cache.
func openSuite(dir string) (Suite, error) {
	data, err := os.ReadFile(filepath.Join(dir, suiteFileName))
	if err != nil {
		return Suite{}, fmt.Errorf("reading the e2e suite: %w", err)
	}
	s := Suite{Dir: dir}
	if err := json.Unmarshal(data, &s); err != nil {
		return Suite{}, fmt.Errorf("reading the e2e suite: %s: %w", dir, err)
	}
	return s, nil
}

// resolveSuite pins the programs of a suite.
func resolveSuite(ctx context.Context, spec nodeimage.Spec, main map[string][]byte, env nodeimage.Env) (*nodeimage.Resolver, error) {
	x, err := nodeimage.Begin(ctx, spec, env)
	if err != nil {
		return nil, err
	}
	for name := range main {
		if !filepath.IsLocal(name) {
			return nil, fmt.Errorf("source of %s: %q is no name of a file below a folder", PartMain, name)
		}
	}
	x.Components = x.C.Suite.Programs
	if !slices.ContainsFunc(x.C.Suite.Downloads, func(c nodeimage.Component) bool { return !x.Published(c) }) {
		x.Components = slices.Concat(x.Components, x.C.Suite.Downloads)
	} else {
		x.Spec.Unavailable = append(slices.Clip(x.Spec.Unavailable), x.URLs(x.C.Suite.Downloads)...) // ginkgo must match the tests
		x.R.Steps[testStep(PartTests)] = x.C.Suite.Estimate
		if len(main) > 0 {
			x.R.Steps[testStep(PartMain)] = mainEstimate
		}
	}
	x.Compiled = x.Components
	if err := x.Pin(); err != nil {
		return nil, err
	}
	return x, versionsOfRequired(x.R)
}

// versionsOfRequired corrects programs of modules that the suite's module only
// requires: they have versions of their own.
func versionsOfRequired(r *nodeimage.Recipe) error {
	for i := range r.Programs {
		p := &r.Programs[i]
		if p.Kind != nodeimage.KindModule || strings.HasPrefix(p.Pkg, r.Graph(p.Graph).Modules[0]+"/") {
			continue
		}
		f, err := modfile.ParseLax(p.Graph, r.Graph(p.Graph).ModFile, nil)
		if err != nil {
			return fmt.Errorf("module graph %s: %w", p.Graph, err)
		}
		at := slices.IndexFunc(f.Require, func(q *modfile.Require) bool { return strings.HasPrefix(p.Pkg, q.Mod.Path+"/") })
		if at < 0 {
			return fmt.Errorf("module graph %s: no module has the package %s", p.Graph, p.Pkg)
		}
		p.Version = f.Require[at].Mod.Version
		if r.Graph(p.Graph).Tree == nil {
			p.Source = "module " + f.Require[at].Mod.String()
		}
	}
	return nil
}

// suiteBuild is one run of MakeSuite.
type suiteBuild struct {
	*builder
	table nodeimage.SuiteTable
	graph *nodeimage.GraphInput
	main  map[string][]byte
}

// suiteFile is a part with the file it is a copy of.
type suiteFile struct {
	SuitePart
	from string
}

// build makes the parts in dir. Not at once: each but the first finds most of what
// it is compiled from in Go's own cache.
func (s *suiteBuild) build(ctx context.Context, dir string) error {
	files, err := s.programs(ctx)
	if err != nil {
		return err
	}
	if s.r.Program(PartTests) == nil {
		compiled, err := s.compile(ctx)
		if err != nil {
			return err
		}
		files = append(files, compiled...)
	}
	out := Suite{Dir: dir, Kubernetes: s.r.Kubernetes, OS: s.r.OS, Arch: s.r.Arch}
	for _, f := range files {
		if s.graph != nil && s.graph.Tree != nil && f.StandIn == "" {
			f.StandIn = "not a release of Kubernetes: " + s.graph.Tree.Source()
		}
		out.Parts = append(out.Parts, f.SuitePart)
		if err := os.Link(f.from, out.Path(f.Name)); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(dir, suiteFileName), encode.JSON(out), 0o644)
}

// compile makes the parts that are not downloaded.
func (s *suiteBuild) compile(ctx context.Context) ([]suiteFile, error) {
	var files []suiteFile
	for _, part := range []func(context.Context) (suiteFile, error){s.tests, s.ownMain, s.specs} {
		f, err := part(ctx)
		if err != nil {
			return nil, err
		}
		if f.Name != "" {
			files = append(files, f)
		}
	}
	return files, nil
}

// programs are those that the catalog names.
func (s *suiteBuild) programs(ctx context.Context) ([]suiteFile, error) {
	p, err := s.parts(ctx)
	if err != nil {
		return nil, err
	}
	var out []suiteFile
	for _, prog := range s.r.Programs {
		from, digest, err := s.program(ctx, p, prog.Name)
		if err != nil {
			return nil, err
		}
		out = append(out, suiteFile{SuitePart{Name: prog.Name, Version: prog.Version, Source: prog.Source, Digest: digest}, from})
	}
	return out, nil
}

// tests is upstream's test program.
func (s *suiteBuild) tests(ctx context.Context) (suiteFile, error) {
	return s.testProgram(ctx, PartTests, s.table.Test, nil)
}

// ownMain is nothing where no source was given.
func (s *suiteBuild) ownMain(ctx context.Context) (suiteFile, error) {
	if len(s.main) == 0 {
		return suiteFile{}, nil
	}
	f, err := s.testProgram(ctx, PartMain, "./"+mainDir, s.main)
	f.StandIn = mainStandIn
	return f, err
}

func testStep(name string) string { return "test-" + name }

// testProgram compiles the tests of a package, whose files are source if it is not
// the graph's.
func (s *suiteBuild) testProgram(ctx context.Context, name, pkg string, source map[string][]byte) (suiteFile, error) {
	graph := *s.graph
	graph.Packages = []string{pkg}
	inputs := struct {
		goBuildInputs
		Source map[string][]byte `json:",omitempty"`
	}{s.inputsOf(graph), source}
	dir, err := s.step(ctx, testStep(name), inputs, func(dir string) error {
		s.announce([]string{name}, s.clock.estimate(testStep(name)))
		return s.compileTests(ctx, &graph, filepath.Join(dir, name), source)
	})
	if err != nil {
		return suiteFile{}, err
	}
	part := SuitePart{Name: name, Version: s.graph.Version, Source: s.testSource()}
	part.Digest, err = keptDigest(filepath.Join(dir, name))
	return suiteFile{part, filepath.Join(dir, name)}, err
}

func (s *suiteBuild) testSource() string {
	if s.graph.Tree != nil {
		return s.graph.Tree.Source()
	}
	return fmt.Sprintf("module %s@%s", s.graph.Modules[0], s.graph.Version)
}

// specs is the list of conformance specs.
func (s *suiteBuild) specs(ctx context.Context) (suiteFile, error) {
	f, err := s.imageFile(ctx, nil, nodeimage.ImageFile{Graph: s.graph.Name, File: s.table.Specs})
	if err != nil {
		return suiteFile{}, err
	}
	return suiteFile{SuitePart{Name: PartSpecs, Version: s.graph.Version, Source: s.testSource(), Digest: f.Digest}, f.from}, nil
}
