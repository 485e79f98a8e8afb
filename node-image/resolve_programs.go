package nodeimage

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func (x *Resolver) program(comp Component) (Program, error) {
	p := Program{Name: comp.Name, Version: x.versionOf(comp), Target: comp.Target, Layer: comp.Layer, Shared: comp.Shared, runtimes: comp.Runtimes}
	graph := x.C.Graph(comp.Graph)
	if x.fromTree(graph) && comp.Version == "" {
		p.Version = x.tree.version
	}
	switch file, local := x.Spec.Overrides[comp.Name]; {
	case local:
		digest, err := DigestFile(file)
		if err != nil {
			return p, fmt.Errorf("reading component %s: %w", comp.Name, err)
		}
		p.Kind, p.Source, p.Digest, p.Path = KindFile, SourceFile, digest, file
		p.Version = "" // the build asks the binary
		return p, checkPlatform(comp.Name, file, x.Spec.Arch)
	case comp.Member != "" || x.Published(comp):
		return p, x.release(&p, comp)
	case comp.Extract != "":
		if chosen := x.R.ChosenVersions[comp.Release]; chosen != "" {
			if err := x.checkCompilable(comp.Release, chosen); err != nil {
				return p, err
			}
		}
		p.Kind, p.Source, p.Version, p.Root, p.File = KindDebian, "debian", "", comp.Root, x.Expand(comp.Extract, comp.Name, "")
		p.Target = x.Expand(comp.Target, comp.Name, "")
	case comp.Own != "":
		p.Kind, p.Graph, p.Output, p.Source = KindModule, comp.Graph, comp.Own, "kluster's own"
		if !strings.HasPrefix(comp.Name, "kluster-") { // upstream code; kluster supplies only package main
			p.Source = x.sourceOf(graph, graph.Modules[0])
		}
	case comp.C != "":
		p.Kind, p.Graph, p.File = KindC, comp.Graph, comp.C
		p.Source = x.sourceOf(graph, graph.Modules[0])
	case comp.File != "":
		p.Kind, p.Graph, p.File = KindText, comp.Graph, comp.File
		p.Source = x.sourceOf(graph, graph.Modules[0])
	default:
		p.Kind, p.Graph, p.Output, p.Pkg = KindModule, comp.Graph, execName(comp.Package), comp.Package
		p.Source = x.sourceOf(graph, moduleOf(graph, comp.Package))
	}
	if p.Kind == KindModule {
		p.Differs = x.differs(graph)
		if p.Differs != "" {
			p.Version += nodespec.Modified
		}
	}
	return p, nil
}

// differs describes how the binaries compiled from g differ from upstream's, or returns "".
func (x *Resolver) differs(g *Graph) string {
	substitutes := x.C.Substitutes(*g, x.K)
	if len(substitutes) == 0 || x.fromTree(g) {
		return g.Differs
	}
	var modules []string
	for _, m := range slices.Sorted(maps.Keys(substitutes)) {
		modules = append(modules, m+" "+substitutes[m])
	}
	return "built with " + strings.Join(modules, ", ") + ", because the module proxy does not serve the matching versions"
}

func (x *Resolver) versionOf(comp Component) string {
	return x.C.VersionOf(cmp.Or(comp.Version, comp.Graph), x.K)
}

// sourceOf describes where a binary's source code came from, for the node image's manifest.
func (x *Resolver) sourceOf(g *Graph, module string) string {
	if x.fromTree(g) {
		return x.tree.Source()
	}
	return fmt.Sprintf("module %s@%s", module, g.ModuleVersion(x.C.VersionOf(g.Name, x.K)))
}

// execName returns the name that "go build" gives a package's executable.
func execName(pkg string) string {
	name := path.Base(pkg)
	if len(name) > 1 && name[0] == 'v' && strings.Trim(name[1:], "0123456789") == "" {
		name = path.Base(path.Dir(pkg))
	}
	return name
}

func moduleOf(g *Graph, pkg string) string {
	best := g.Modules[0]
	for _, m := range g.Modules {
		if pkg == m || strings.HasPrefix(pkg, m+"/") {
			best = m
		}
	}
	return best
}
