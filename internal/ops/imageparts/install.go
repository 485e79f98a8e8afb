package imageparts

import (
	"context"
	"fmt"
	"io"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Target is a node that Install copies image layers into.
type Target struct {
	Node cluster.Node
	// Volumes lists directories in the node that Install replaces with symlinks into a volume.
	Volumes []string
	// Installed describes the software that the node will have after Install.
	Installed nodespec.Manifest
}

// Install copies image layers into running nodes in parallel, skipping those that a node already
// has. The title names the layers in progress output. If Install fails, the nodes keep working as
// before, and a retry reuses the layers already sent.
func Install(ctx context.Context, env *cluster.Env, title string, parts *nodeimages.Parts, to ...Target) error {
	return send(ctx, env, title, source{parts.Layers, parts.Read}, to, (*node).withoutOwn, (*node).activate)
}

// Unpack copies image layers into nodes; agentapi.StepInstall starts using their binaries. Unlike
// Install, Unpack also copies layers that the node's image already has, because the node's original
// binaries may have been replaced.
func Unpack(ctx context.Context, env *cluster.Env, title string, parts *nodeimages.Parts, nodes ...cluster.Node) error {
	to := xslices.Map(nodes, func(n cluster.Node) Target { return Target{Node: n} })
	return send(ctx, env, title, source{parts.Layers, parts.Read}, to, (*node).skip, (*node).skip)
}

func (*node) skip(context.Context) error { return nil }

// source is a list of image layers and a function that streams the wanted ones to a callback.
type source struct {
	layers []nodeimages.Layer
	read   func(ctx context.Context, wanted map[string]bool, put func(context.Context, nodeimages.Layer, io.Reader) error) error
}

func send(ctx context.Context, env *cluster.Env, title string, from source, to []Target, choose, activate func(*node, context.Context) error) error {
	var nodes []*node
	for _, t := range to {
		nodes = append(nodes, &node{Target: t, env: env, layers: from.layers, step: env.Reporter.Step("Copying "+title+" to "+t.Node.Name, 0)})
	}
	err := each(ctx, nodes, choose)
	if err == nil {
		err = install(ctx, env, from, nodes)
	}
	if err == nil {
		err = each(ctx, nodes, activate)
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	for _, n := range nodes {
		n.step.End(err)
	}
	return err
}

func install(ctx context.Context, env *cluster.Env, from source, nodes []*node) error {
	if err := each(ctx, nodes, (*node).listLayers); err != nil {
		return err
	}
	host, err := env.Provider.Host(ctx)
	if err != nil {
		return err
	}
	s := &stream{nodes: nodes}
	if err := s.checkDisk(host, from.layers); err != nil {
		return err
	}
	return from.read(ctx, s.wanted(from.layers), s.layer)
}

// each calls a function for all nodes in parallel.
func each(ctx context.Context, nodes []*node, do func(*node, context.Context) error) error {
	return xslices.Parallel(ctx, nodes, func(ctx context.Context, n *node) error {
		if err := do(n, ctx); err != nil {
			return fmt.Errorf("node %s: %w", n.Node.Name, err)
		}
		return nil
	})
}
