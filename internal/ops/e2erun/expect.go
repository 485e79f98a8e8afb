package e2erun

import (
	"context"
	"fmt"
	"strings"

	"github.com/kluster-project/kluster/e2e/expect"
	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// expect validates the known-failure lists before any cluster is created. It rejects lists that
// name unknown specs or apply to a different runtime or version.
func (r *run) expect(context.Context, status.Step) error {
	known := r.opt.Expectations
	if known == nil {
		return nil
	}
	if r.suite.MakesClusters {
		return usageError(fmt.Errorf("--expectations cannot be used with suite %s, which creates its own clusters", r.suite.Name), "remove --expectations")
	}
	runtimes := runtimesOf(r.opt, r.clusters)
	if len(runtimes) > 1 {
		return usageError(fmt.Errorf("--expectations cannot be used when the nodes have different container runtimes (%s)", strings.Join(runtimes, ", ")),
			"remove --expectations, or use the same runtime on all nodes")
	}
	if len(runtimes) == 1 {
		if err := known.CheckUse([]string{r.version}, runtimes); err != nil {
			return err
		}
	}
	if r.record != nil {
		return nil // resumed run: the spec names were already checked
	}
	if r.opt.TestBinary.String() != "" {
		return nil // the lists are for the specs of the cluster's version
	}
	return known.Check(r.version, allNames(r.binaries))
}

// listsFor returns the known-failure lists that apply to a suite. The built-in lists cover only the
// Kubernetes and cri-tools specs, not Go packages.
func listsFor(s plan.Suite, all expect.Table) (expect.Table, error) {
	switch s.Program {
	case plan.CRI:
		return all.ForSuite(expect.SuiteCRI)
	case plan.Node:
		return all.ForSuite(expect.SuiteNode)
	case plan.Package:
		return all.Chosen().ForSuite("")
	default:
		return all.ForSuite("")
	}
}

// allNames returns the name of every spec in the test binaries, including filtered-out specs.
func allNames(binaries []binary) []string {
	return xslices.FlatMap(binaries, func(p binary) []string { return p.plan.All })
}

// runtimesOf returns the container runtimes of the run's nodes. The runtimes of an existing cluster
// are included only after the preflight checks have run.
func runtimesOf(opt Options, clusters []*target) []string {
	names := expect.Runtimes(clusterFacts(clusters))
	for _, cfg := range opt.Create {
		names = append(names, xslices.Map(cfg.Nodes, func(n clusterconfig.Node) string { return n.Runtime })...)
	}
	return xslices.Distinct(names)
}

func clusterFacts(clusters []*target) []report.Cluster {
	return xslices.Map(clusters, func(t *target) report.Cluster { return t.facts })
}
