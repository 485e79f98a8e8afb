package e2erun

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/ops/e2erun/nodesuite"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/provider"
)

// prepareCRI builds critest, or reuses a cached build.
func (r *run) prepareCRI(ctx context.Context, opts build.Options) error {
	opts.Source = cmp.Or(r.opt.Source, opts.Source)
	built, err := build.MakeCRITests(ctx, opts)
	if err != nil {
		return err
	}
	r.recordParts(xslices.Map(built.Parts, partOf)...)

	path := filepath.Join(built.Dir, build.PartCRI)
	b := binary{Program: runner.Program{Path: path}, forNode: map[string]string{build.PartCRI: path}}
	b.listsInNode = runtime.GOOS != "linux" || runtime.GOARCH != opts.Arch
	r.binaries = []binary{b}
	return nil
}

// prepareNodeSuite builds e2e_node.test and Ginkgo, or reuses a cached build.
func (r *run) prepareNodeSuite(ctx context.Context, opts build.Options) error {
	built, err := r.buildSuite(ctx, build.MakeNodeSuite, "linux", opts)
	if err != nil {
		return err
	}
	r.recordParts(xslices.Map(built.Parts, partOf)...)

	// The binary looks at the machine to decide which specs it has, so even a Linux host cannot list them.
	b := binary{onFramework: true, listsInNode: true}
	b.Path = built.Path(build.PartNodeTests)
	b.Args = frameworkArgs
	b.Ginkgo = nodesuite.Path(partGinkgo)
	b.setVersion(built.Kubernetes)
	b.forNode = map[string]string{build.PartNodeTests: b.Path, partGinkgo: built.Path(partGinkgo)}
	if file := r.opt.TestBinary.File; file != "" {
		b.forNode[build.PartNodeTests] = file
		b.forNode[partGinkgo] = cmp.Or(ginkgoBeside(file), b.forNode[partGinkgo])
		if err := r.recordFile(build.PartNodeTests, ""); err != nil {
			return err
		}
	}
	r.binaries = []binary{b}
	return nil
}

// installForListing creates the first cluster early, if its node must list the specs.
func (r *run) installForListing(ctx context.Context, _ status.Step) error {
	b := &r.binaries[0]
	if !b.listsInNode {
		return nil
	}
	if err := r.ensureClusters(ctx, status.Discard); err != nil {
		return err
	}
	if err := r.install(ctx, 0); err != nil {
		return err
	}
	b.Program = inNode(b.Program, r.clusters[0])
	return nil
}

// install copies the suite's binaries into the node of the cluster at an index.
func (r *run) install(ctx context.Context, i int) error {
	t := r.clusters[i]
	if t.node != nil {
		return nil
	}
	name := r.opt.Create[i].Nodes[0].Name
	t.node = &nodesuite.Node{Name: name, Exec: func(ctx context.Context, cmd provider.Command) error {
		return r.runner.Clusters.Exec(ctx, t.name, name, cmd)
	}}
	for binary, from := range r.binaries[0].forNode {
		if err := t.node.Install(ctx, binary, from); err != nil {
			return err
		}
	}
	return nil
}

// inNode returns a test binary as it runs in a cluster's node, which must have it installed.
func inNode(p runner.Program, t *target) runner.Program {
	p.Path = nodesuite.Path(filepath.Base(p.Path))
	p.Args = slices.Concat(p.Args, t.args)
	p.Remote = t.node
	return p
}

// dropSpecsOfHost leaves out the specs of the node suite that cannot pass with the host's kernel.
func (r *run) dropSpecsOfHost(ctx context.Context, _ status.Step) error {
	if r.record != nil || r.suite.Program != plan.Node {
		return nil
	}
	for _, need := range plan.Load().NeedHost {
		if len(r.plannedMatches(need.Match)) == 0 {
			continue
		}
		has, err := r.clusters[0].node.Probe(ctx, need.Probe)
		if err != nil {
			return err
		}
		if !has {
			r.leaveOut(need.LeftOut)
		}
	}
	return nil
}

// prepareNodes turns each cluster into a machine for a suite that runs in a node.
func (r *run) prepareNodes(ctx context.Context, _ status.Step) (err error) {
	if !r.suite.Program.RunsInNode() {
		return nil
	}
	display := r.runner.Reporter.Step("Preparing the node for the suite", 0)
	defer func() { display.End(err) }()
	connections, disconnect := context.WithCancel(context.WithoutCancel(ctx)) // evidence is also collected after an interrupt
	r.cleanups.add(disconnect)
	for i := range r.clusters {
		if err := r.prepareNode(ctx, connections, i); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) prepareNode(ctx, connections context.Context, i int) (err error) {
	t := r.clusters[i]
	node := t.facts.Nodes[0]
	runtime, ok := cri.Reported(node.Runtime)
	if !ok {
		return fmt.Errorf("node %s uses unsupported container runtime %s", node.Name, node.Runtime)
	}
	if err := r.install(ctx, i); err != nil {
		return err
	}
	if r.suite.Program == plan.CRI {
		t.args, err = t.node.PrepareCRITest(ctx, runtime)
		return err
	}

	if t.args, err = t.node.PrepareNodeSuite(ctx, runtime.Runtime, r.opt.Create[i]); err != nil {
		return err
	}
	t.config = t.node.API(connections)
	_, err = connect(t)
	return err
}
