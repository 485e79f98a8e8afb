package create

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
)

// waitReady returns when the cluster can be used.
func (c *creation) waitReady(ctx context.Context, step status.Step) error {
	if c.opt.Patience > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, c.opt.Patience, errNoPatience)
		defer cancel()
	}
	group, waiting := errgroup.WithContext(ctx)
	group.Go(func() error { return c.WaitNodes(waiting, step, c.reachesServices()) })
	group.Go(func() error { // fails as soon as a worker does
		return c.eachNode(waiting, nodespec.RoleWorker, c.WaitBooted)
	})
	switch {
	case c.restores(): // its own pods are the proof; see waitWorkloads
	case c.provesDNS():
		group.Go(func() error { return c.proveDNS(waiting, step) })
	case c.reachesServices():
		c.Note("the configuration leaves out cluster DNS or kube-proxy: create did not wait until pods resolve names")
	default:
		c.Note("cni or kube-proxy is none: create waited for the API servers and the nodes' registration only; nodes get Ready when a pod network runs")
	}
	err := group.Wait()
	if context.Cause(ctx) == errNoPatience { //nolint:errorlint // it is the cause itself
		c.Note(fmt.Sprintf("WARNING: not all is ready after %v; the cluster stays: %v", c.opt.Patience, err))
		return nil
	}
	return err
}

// errNoPatience ends the wait for readiness after Options.Patience.
var errNoPatience = errors.New("not ready yet")

// provesDNS reports whether pods can be expected to resolve names.
func (c *creation) provesDNS() bool {
	for _, n := range c.Kubeadm {
		if n.WithoutDNS {
			return false
		}
	}
	return c.reachesServices()
}

// reachesServices reports whether pods can be expected to reach a Service.
func (c *creation) reachesServices() bool {
	return c.Cfg.Networking.CNI != nodespec.NoNetwork && c.Cfg.Networking.KubeProxyMode != "none"
}

// markMade leaves the mark by which later verbs know that the create ended well: on each
// control plane, so that it outlives any one of them.
func (c *creation) markMade(ctx context.Context) error {
	return c.eachNode(ctx, nodespec.RoleControlPlane, func(ctx context.Context, n provider.Node) error {
		return c.PutFiles(ctx, n, nodespec.File{Path: nodespec.ReadyFile, Mode: 0o644, Data: []byte(c.ID + "\n")})
	})
}
