package build

import (
	"context"
	"path/filepath"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// PartCRI is critest, the CRI validation test binary from cri-tools. It needs only the container
// runtime to run.
const PartCRI = "critest.test"

// MakeCRITests builds or downloads critest, the CRI validation test binary, using the cache if
// possible. It returns the same errors as Resolve and Build.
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
		files, err := buildSelected(ctx, x, opts)
		if err != nil {
			return suiteFile{}, err
		}
		return files[0], nil
	}
	graph, err := x.Graph(*x.C.Graph(table.Graph))
	if err != nil {
		return suiteFile{}, err
	}
	graph.Packages = []string{table.Test} // newBuilder selects a Go toolchain only if there are packages
	x.R.Graphs, x.R.Steps[testStep(PartCRI)] = []nodeimage.GraphInput{graph}, table.Estimate
	b, err := newBuilder(ctx, x.R, opts)
	if err != nil {
		return suiteFile{}, err
	}
	s := suiteBuild{builder: b, graph: &graph}
	return s.testBinary(ctx, PartCRI, table.Test)
}
