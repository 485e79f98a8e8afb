package build

import (
	"context"
	"path/filepath"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// PartCRI is cri-tools' validation of container runtimes (critest), a program of
// tests. It needs nothing of the machine that it runs on but the runtime.
const PartCRI = "critest.test"

// MakeCRITests makes PartCRI, from the cache where it can. It returns the errors of
// Resolve and Build.
func MakeCRITests(ctx context.Context, opts Options) (Suite, error) {
	return withFallback(nodeimage.Spec{}, opts, func(spec nodeimage.Spec, opts Options) (Suite, error) {
		x, err := nodeimage.Begin(ctx, spec, opts.env)
		if err != nil {
			return Suite{}, err
		}
		f, err := criTests(ctx, x, opts)
		return Suite{Dir: filepath.Dir(f.from), Parts: []SuitePart{f.SuitePart}}, err
	})
}

func criTests(ctx context.Context, x *nodeimage.Resolver, opts Options) (suiteFile, error) {
	table := x.C.CRI
	if comp := (nodeimage.Component{Name: PartCRI, Graph: table.Graph, Release: table.Release}); x.Published(comp) {
		x.Components = []nodeimage.Component{comp}
		return onlyPart(ctx, x, opts)
	}
	graph, err := x.Graph(*x.C.Graph(table.Graph))
	if err != nil {
		return suiteFile{}, err
	}
	graph.Packages = []string{table.Test} // so that the builder looks for Go
	x.R.Graphs, x.R.Steps[testStep(PartCRI)] = []nodeimage.GraphInput{graph}, table.Estimate
	b, err := newBuilder(ctx, x.R, opts)
	if err != nil {
		return suiteFile{}, err
	}
	s := suiteBuild{builder: b, graph: &graph}
	return s.testProgram(ctx, PartCRI, table.Test, nil)
}
