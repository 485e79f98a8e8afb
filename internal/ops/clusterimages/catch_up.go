package clusterimages

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/load"
)

// CatchUp gives running nodes the images that were loaded while they were down. machines are those of the whole
// cluster.
func CatchUp(ctx context.Context, nodes, machines []cluster.Node) error {
	type record struct {
		missed []string
		err    error
	}
	records := xslices.ParallelMap(nodes, func(n cluster.Node) record {
		missed, err := load.Missed(ctx, n)
		return record{missed, err}
	})

	var errs []error
	for i, n := range nodes {
		err := records[i].err
		if len(records[i].missed) > 0 {
			err = catchUp(ctx, n, records[i].missed, machines)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s runs, but did not get the images that were loaded while it was down: %w", n.Name, err))
		}
	}
	return errors.Join(errs...)
}

func catchUp(ctx context.Context, n cluster.Node, missed []string, machines []cluster.Node) (err error) {
	step := n.Env.Reporter.Step("Copying missed images to "+n.Name, 0)
	defer func() { step.End(err) }()
	runtime, err := n.Runtime(ctx)
	if err != nil {
		return err
	}

	peers := xslices.Filter(machines, func(m cluster.Node) bool { return m.ID != n.ID && !m.IsLoadBalancer() })
	found, unseen := currentBuilds(ctx, peers)
	holders := holdersOf(found)
	images := &Images{env: n.Env, packer: newPacker(), shared: builds{}}
	var absent []string
	for _, name := range missed {
		switch {
		case len(holders[name]) > 0:
			images.shared[name] = mostCommon(holders[name])
		case isTag(name): // not every runtime keeps digests
			absent = append(absent, name)
		}
	}

	lost, err := images.Supply(ctx, n, runtime, step)
	if err != nil {
		return err
	}
	if lost = xslices.Filter(lost, isTag); len(lost) > 0 {
		return failure.With(fmt.Errorf("cannot copy %s", strings.Join(lost, ", ")), failure.Hint("load them again: kluster load IMAGE"))
	}

	switch {
	case len(absent) > 0 && len(unseen) > 0: // the record stays, for the command that starts those nodes
		step.Note("warning: %s lacks %s until a node that has it runs again: kluster node start %s",
			n.Name, strings.Join(absent, ", "), strings.Join(unseen, " "))
		missed = slices.DeleteFunc(missed, func(name string) bool { return slices.Contains(absent, name) })
	case len(absent) > 0:
		step.Note("warning: %s lacks images that no node has any longer; load them again: %s", n.Name, strings.Join(absent, ", "))
	}
	return load.ForgetMissed(ctx, []cluster.Node{n}, missed)
}

// currentBuilds returns the images of each node, and the names of the nodes that are down or cannot list them.
// It leaves out the names of which a node has itself missed a load, because its build may be outdated.
func currentBuilds(ctx context.Context, nodes []cluster.Node) (all []builds, unseen []string) {
	unseen = cluster.NodeNames(nodes)
	for _, l := range listAdded(ctx, xslices.Filter(nodes, cluster.Node.IsRunning)) {
		if l.err != nil {
			continue
		}
		missed, err := load.Missed(ctx, l.store.Node)
		if err != nil {
			continue
		}

		has := buildsOf(l.images, l.store)
		maps.DeleteFunc(has, func(name string, _ build) bool { return slices.Contains(missed, name) })
		all = append(all, has)
		unseen = slices.DeleteFunc(unseen, func(name string) bool { return name == l.store.Node.Name })
	}
	return all, unseen
}
