package create

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// waitReady waits until the cluster is usable.
func waitReady(ctx context.Context, b *provision.Rendered, opt Options, probe dnsProbe, step status.Step) error {
	defer probe.dnsRuns()
	ctx, cancel := opt.withReadyLimit(ctx)
	defer cancel()

	nodes := b.Registered(probe.api)
	if reachesServices(b.Cfg) {
		nodes = b.Ready(probe.api)
	}
	group, groupCtx := errgroup.WithContext(ctx)
	group.Go(func() error { return ready.Await(groupCtx, step, nodes) })
	group.Go(func() error { // fail fast if a worker does not boot
		return waitBooted(groupCtx, b.Batch, nodespec.RoleWorker)
	})
	switch {
	case opt.From != nil: // no probe pod is needed, because awaitWorkloads checks the restored pods
	case expectsDNS(b):
		group.Go(func() error { return probe.verifyDNS(groupCtx, step) })
	case reachesServices(b.Cfg) && taintsAgainstDNS(b) != "":
		b.Note("did not wait for DNS, because the configuration's taints keep CoreDNS from every node: " +
			taintsAgainstDNS(b))
	case reachesServices(b.Cfg):
		b.Note("did not wait for DNS, because the configuration disables cluster DNS or kube-proxy")
	default:
		b.Note("waited only for the API servers and node registration, because the CNI or kube-proxy is disabled; nodes become Ready once a pod network is running")
	}
	err := group.Wait()
	if context.Cause(ctx) == errStoppedWaiting { //nolint:errorlint // it is the cause itself
		b.Note(fmt.Sprintf("WARNING: the cluster is not fully ready after %v; keeping it: %v", opt.ReadyLimit, err))
		return nil
	}
	return err
}

// awaitConditions adds what is not ready at the timeout to the outcome.
func (c *creation) awaitConditions(ctx context.Context, step status.Step, conditions []ready.Condition) error {
	limited, cancel := c.opt.withReadyLimit(ctx)
	defer cancel()
	c.outcome.NotReady = ready.Wait(limited, step, conditions...)
	return wait.Interruption(ctx)
}

func (o Options) withReadyLimit(ctx context.Context) (context.Context, context.CancelFunc) {
	if o.ReadyLimit == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, o.ReadyLimit, errStoppedWaiting)
}

// errStoppedWaiting is the cancellation cause when Options.ReadyLimit expires.
var errStoppedWaiting = errors.New("not ready yet")

// expectsDNS reports whether pods should be able to resolve names.
func expectsDNS(b *provision.Rendered) bool {
	for _, n := range b.Kubeadm {
		if n.WithoutDNS {
			return false
		}
	}
	return reachesServices(b.Cfg) && taintsAgainstDNS(b) == ""
}

// taintsAgainstDNS names the taints that keep CoreDNS from the nodes. It returns "" if any node accepts CoreDNS.
func taintsAgainstDNS(b *provision.Rendered) string {
	keys := sets.New[string]()
	for _, n := range b.Kubeadm {
		if n.RepelsDNS == "" {
			return ""
		}
		keys.Insert(n.RepelsDNS)
	}
	return strings.Join(sets.List(keys), ", ")
}

// reachesServices reports whether pods should be able to reach Services.
func reachesServices(cfg *clusterconfig.Cluster) bool {
	return cfg.Networking.CNI != nodespec.NoNetwork && cfg.Networking.KubeProxyMode != "none"
}

// markCreated writes a marker file, so that later commands know that creation finished. Every
// control plane node gets a copy, so the marker survives the removal of a node.
func markCreated(ctx context.Context, b *provision.Batch) error {
	return eachNode(ctx, b, nodespec.RoleControlPlane, func(ctx context.Context, n cluster.Node) error {
		return n.PutFiles(ctx, nodespec.File{Path: nodespec.ReadyFile, Mode: 0o644, Data: []byte(b.ID + "\n")})
	})
}
