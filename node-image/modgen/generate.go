package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	goversion "go/version"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// job is one go.mod and go.sum pair to generate, for one version of a set of Go modules.
type job struct {
	graph    nodeimage.Graph
	version  string
	packages []string
	tests    []string // packages that are compiled to test binaries
}

// jobs returns one job for each go.mod that the supported versions of Kubernetes and the runtimes need.
func jobs(c *nodeimage.Catalog) []job {
	out := jobsOf(c)
	for _, product := range c.Runtimes {
		for _, version := range c.CompilableVersions(product.Name)[1:] {
			isDefault := func(j job) bool { return j.graph.Product == "" }
			out = append(out, slices.DeleteFunc(jobsOf(c.AtVersion(product.Name, version)), isDefault)...)
		}
	}
	return out
}

func jobsOf(c *nodeimage.Catalog) []job {
	var out []job
	seen := map[string]bool{}
	for _, k := range c.Kubernetes {
		for _, g := range c.Graphs {
			replace := map[string]string{}
			maps.Copy(replace, g.Replace)
			maps.Copy(replace, c.Substitutes(g, k))
			g.Replace = replace
			j := job{graph: g, version: c.VersionOf(g.Name, k)}
			key := g.Name + j.version
			if seen[key] || slices.Contains(k.Without, g.Name) {
				continue
			}
			seen[key] = true
			for _, p := range slices.Concat(c.Components, c.Suite.Programs) {
				if p.Graph == g.Name && p.Package != "" {
					j.packages = append(j.packages, p.Package)
				}
			}
			if g.Staging && k.Schema != "" {
				j.packages = append(j.packages, k.Schema)
			}
			if c.Suite.Graph == g.Name {
				j.tests = []string{c.Suite.Test, c.NodeSuite.Test}
			}
			if c.CRI.Graph == g.Name {
				j.tests = []string{c.CRI.Test}
			}
			out = append(out, j)
		}
	}
	return out
}

// generate writes out/mod and out/sum.
func (j job) generate(ctx context.Context, out string) error {
	tmp, err := os.MkdirTemp("", "modgen-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	mod, err := j.module(ctx)
	if err != nil {
		return err
	}
	files := map[string][]byte{"go.mod": mod}
	packages := slices.Clone(j.packages)
	for _, name := range j.graph.Own {
		for _, part := range []func(string) (map[string][]byte, error){nodeimage.OwnSource, nodeimage.OwnTests} {
			source, err := part(name)
			if err != nil {
				return err
			}
			maps.Copy(files, source)
		}
		packages = append(packages, "./"+name)
	}
	if err := nodeimage.WriteFiles(tmp, files); err != nil {
		return err
	}
	if err := tidy(ctx, tmp); err != nil {
		return err
	}
	if err := importTests(ctx, tmp, j.tests); err != nil {
		return err
	}
	if len(packages) > 0 {
		if _, err := goRun(ctx, tmp, append([]string{"list", "-mod=readonly", "-deps"}, packages...)...); err != nil {
			return err
		}
	}
	if len(j.tests) > 0 {
		if _, err := goRun(ctx, tmp, append([]string{"list", "-mod=readonly", "-deps", "-test"}, j.tests...)...); err != nil {
			return err
		}
	}
	return install(tmp, out)
}

func tidy(ctx context.Context, dir string) error {
	// Pass -e because tests of dependencies import packages that no module provides.
	_, err := goRun(ctx, dir, "mod", "tidy", "-e")
	return err
}

// importTests adds the dependencies of packages' tests to the go.mod in dir. It copies their imports to
// a temporary test file, because "go mod tidy" fully covers only the main module's tests.
func importTests(ctx context.Context, dir string, packages []string) error {
	if len(packages) == 0 {
		return nil
	}
	list := []string{"list", "-mod=readonly", "-f", `{{join .TestImports "\n"}}{{"\n"}}{{join .XTestImports "\n"}}`}
	out, err := goRun(ctx, dir, append(list, packages...)...)
	if err != nil {
		return err
	}
	text := "package own\n"
	for _, p := range append(strings.Fields(string(out)), packages...) {
		text += fmt.Sprintf("import _ %q\n", p)
	}
	own := filepath.Join(dir, "own")
	if err := os.Mkdir(own, 0o755); err != nil {
		return err
	}
	defer os.RemoveAll(own)
	if err := os.WriteFile(filepath.Join(own, "own_test.go"), []byte(text), 0o644); err != nil {
		return err
	}
	return tidy(ctx, dir)
}

// module returns the initial go.mod. It requires each module to build and copies that module's
// non-local replace directives. If Graph.Kluster is set, it starts from kluster's own go.mod.
func (j job) module(ctx context.Context) ([]byte, error) {
	f := &modfile.File{}
	steps := []error{f.AddModuleStmt("kluster.dev/build/" + j.graph.Name)}
	if j.graph.Kluster {
		var err error
		if f, err = readMod("go.mod"); err != nil {
			return nil, err
		}
	}
	for _, m := range j.graph.Modules {
		upstream, err := upstreamMod(ctx, m, j.graph.ModuleVersion(j.version))
		if err != nil {
			return nil, err
		}
		steps = append(steps, f.AddRequire(m, j.graph.ModuleVersion(j.version)), f.AddGoStmt(newer(f, upstream)))
		if j.graph.Incompatible {
			for _, r := range upstream.Require {
				steps = append(steps, f.AddRequire(r.Mod.Path, r.Mod.Version))
			}
		}
		for _, r := range upstream.Replace {
			if r.New.Version != "" {
				steps = append(steps, f.AddReplace(r.Old.Path, r.Old.Version, r.New.Path, r.New.Version))
			}
		}
		for _, x := range upstream.Exclude {
			steps = append(steps, f.AddExclude(x.Mod.Path, x.Mod.Version))
		}
		for _, r := range upstream.Require {
			// Replace in-tree staging modules with their published versions: v0.36.3 for v1.36.3.
			if j.graph.Staging && strings.HasPrefix(r.Mod.Path, "k8s.io/") && r.Mod.Version == "v0.0.0" {
				steps = append(steps, f.AddReplace(r.Mod.Path, "", r.Mod.Path, "v0."+strings.TrimPrefix(j.version, "v1.")))
			}
		}
	}
	for _, m := range slices.Sorted(maps.Keys(j.graph.Replace)) {
		steps = append(steps, f.AddReplace(m, "", m, j.graph.Replace[m]))
	}
	for _, p := range slices.Concat(j.packages, j.tests) {
		steps = append(steps, f.AddTool(p))
	}
	if err := errors.Join(steps...); err != nil {
		return nil, err
	}
	return f.Format()
}

// newer returns the higher of the Go versions that the two go.mod files declare.
func newer(f, upstream *modfile.File) string {
	if f.Go != nil && goversion.Compare("go"+f.Go.Version, "go"+upstream.Go.Version) > 0 {
		return f.Go.Version
	}
	return upstream.Go.Version
}

// downloaded holds a module's paths in the module cache.
type downloaded struct{ GoMod, Dir string }

func download(ctx context.Context, module, version string) (got downloaded, err error) {
	data, err := goRun(ctx, os.TempDir(), "mod", "download", "-json", module+"@"+version)
	if err != nil {
		return got, err
	}
	if err := json.Unmarshal(data, &got); err != nil {
		return got, fmt.Errorf("parsing 'go mod download' output for %s: %w", module, err)
	}
	return got, nil
}

func upstreamMod(ctx context.Context, module, version string) (*modfile.File, error) {
	got, err := download(ctx, module, version)
	if err != nil {
		return nil, err
	}
	if strings.HasSuffix(version, "+incompatible") {
		got.GoMod = filepath.Join(got.Dir, "vendor.mod")
	}
	return readMod(got.GoMod)
}

func readMod(file string) (*modfile.File, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	return modfile.Parse(file, text, nil)
}

func goRun(ctx context.Context, dir string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	cmd.Env = append(os.Environ(), "GOWORK=off", "GOTOOLCHAIN=local")
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w", strings.Join(args, " "), err)
	}
	return out, nil
}

func install(tmp, out string) error {
	files := map[string][]byte{}
	for from, to := range map[string]string{"go.mod": "mod", "go.sum": "sum"} {
		data, err := os.ReadFile(filepath.Join(tmp, from))
		if err != nil {
			return err
		}
		files[to] = data
	}
	return nodeimage.WriteFiles(out, files)
}
