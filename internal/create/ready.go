package create

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// waitReady waits until the cluster is usable.
func (c *creation) waitReady(ctx context.Context, step status.Step) error {
	if c.opt.ReadyLimit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, c.opt.ReadyLimit, errStoppedWaiting)
		defer cancel()
	}
	group, groupCtx := errgroup.WithContext(ctx)
	group.Go(func() error { return c.WaitNodes(groupCtx, step, c.reachesServices()) })
	group.Go(func() error { // fail fast if a worker does not boot
		return c.eachNode(groupCtx, nodespec.RoleWorker, func(ctx context.Context, n provider.Node) error { return innode.WaitBooted(ctx, c.Provider, n) })
	})
	switch {
	case c.restores(): // no probe pod is needed, because waitWorkloads checks the restored pods
	case c.expectsDNS():
		group.Go(func() error { return c.verifyDNS(groupCtx, step) })
	case c.reachesServices():
		c.Note("did not wait for DNS, because the configuration disables cluster DNS or kube-proxy")
	default:
		c.Note("waited only for the API servers and node registration, because the CNI or kube-proxy is disabled; nodes become Ready once a pod network is running")
	}
	err := group.Wait()
	if context.Cause(ctx) == errStoppedWaiting { //nolint:errorlint // it is the cause itself
		c.Note(fmt.Sprintf("WARNING: the cluster is not fully ready after %v; keeping it: %v", c.opt.ReadyLimit, err))
		return nil
	}
	return err
}

// errStoppedWaiting is the cancellation cause when Options.ReadyLimit expires.
var errStoppedWaiting = errors.New("not ready yet")

// expectsDNS reports whether pods should be able to resolve names.
func (c *creation) expectsDNS() bool {
	for _, n := range c.Kubeadm {
		if n.WithoutDNS {
			return false
		}
	}
	return c.reachesServices()
}

// reachesServices reports whether pods should be able to reach Services.
func (c *creation) reachesServices() bool {
	return c.Cfg.Networking.CNI != nodespec.NoNetwork && c.Cfg.Networking.KubeProxyMode != "none"
}

// markCreated writes a marker file, so that later commands know that creation finished. Every
// control plane node gets a copy, so the marker survives the removal of a node.
func (c *creation) markCreated(ctx context.Context) error {
	return c.eachNode(ctx, nodespec.RoleControlPlane, func(ctx context.Context, n provider.Node) error {
		return innode.PutFiles(ctx, c.Provider, n, nodespec.File{Path: nodespec.ReadyFile, Mode: 0o644, Data: []byte(c.ID + "\n")})
	})
}
