package clusterimages

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/load"
	"github.com/kluster-project/kluster/provider"
)

// CatchUp gives running nodes the images that were loaded while they were down. machines are those of the whole
// cluster.
func CatchUp(ctx context.Context, nodes, machines []cluster.Node) error {
	type record struct {
		missed load.Missed
		err    error
	}
	records := xslices.ParallelMap(nodes, func(n cluster.Node) record {
		missed, err := load.ReadMissed(ctx, n)
		return record{missed, err}
	})

	var errs []error
	for i, n := range nodes {
		err := records[i].err
		if len(records[i].missed.Names) > 0 {
			err = catchUp(ctx, n, records[i].missed, machines)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s runs, but did not get the images that were loaded while it was down: %w", n.Name, err))
		}
	}
	return errors.Join(errs...)
}

func catchUp(ctx context.Context, n cluster.Node, missed load.Missed, machines []cluster.Node) (err error) {
	step := n.Env.Reporter.Step("Copying missed images to "+n.Name, 0)
	defer func() { step.End(err) }()
	runtime, err := n.Runtime(ctx)
	if err != nil {
		return err
	}

	holders := holdersOf(currentBuilds(ctx, machines, n))
	images := &Images{env: n.Env, packer: newPacker(), shared: builds{}}
	var gone []string
	for _, name := range missed.Names {
		switch {
		case len(holders[name]) > 0:
			images.shared[name] = mostCommon(holders[name])
		case isTag(name): // not every runtime keeps digests
			gone = append(gone, name)
		}
	}

	if _, err := images.Supply(ctx, n, runtime, step); err != nil {
		return err
	}
	if len(gone) > 0 { // the user has removed them, or stopped their nodes
		step.Note("warning: %s lacks images that no running node has; load them again: %s", n.Name, strings.Join(gone, ", "))
	}
	return missed.Forget(ctx, n)
}

// currentBuilds returns the images of each running node but one. It leaves out the names of which a node has
// itself missed a load, because its build may be outdated.
func currentBuilds(ctx context.Context, machines []cluster.Node, except cluster.Node) []builds {
	peers := xslices.Filter(machines, func(m cluster.Node) bool {
		return m.ID != except.ID && !m.IsLoadBalancer() && m.State == provider.StateRunning
	})

	var all []builds
	for _, l := range listAdded(ctx, peers) {
		if l.err != nil { // the others can serve
			continue
		}
		missed, err := load.ReadMissed(ctx, l.store.Node)
		if err != nil {
			continue
		}
		has := buildsOf(l.images, l.store)
		maps.DeleteFunc(has, func(name string, _ build) bool { return slices.Contains(missed.Names, name) })
		all = append(all, has)
	}
	return all
}
