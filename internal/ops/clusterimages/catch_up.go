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
// cluster. It warns of each node that still lacks images, because the node itself works.
func CatchUp(ctx context.Context, env *cluster.Env, nodes, machines []cluster.Node) {
	records := xslices.ParallelMap(nodes, func(n cluster.Node) load.Missed {
		missed, err := load.ReadMissed(ctx, n)
		if err != nil && ctx.Err() == nil {
			env.Reporter.Note("warning: %s may lack images that were loaded while it was down: %v", n.Name, err)
		}
		return missed
	})

	for i, n := range nodes {
		if len(records[i].Names) == 0 {
			continue
		}
		if err := catchUp(ctx, n, records[i], machines); err != nil && ctx.Err() == nil {
			env.Reporter.Note("warning: %s lacks images that were loaded while it was down; load them again: %v", n.Name, err)
		}
	}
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
	if len(gone) > 0 {
		err = fmt.Errorf("no running node has %s", strings.Join(gone, ", "))
	}
	return errors.Join(err, missed.Forget(ctx, n))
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
