package upgrade

import (
	"context"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/nodeupgrade"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// node is a node of the cluster that is being upgraded.
type node struct {
	drain     *drain.Drain
	opt       Options
	installed nodespec.Manifest
	from      string // current kubelet version; a worker's may be older than the cluster's
	first     bool   // whether this node's kubeadm upgrades the cluster-wide configuration
	parts     *parts
	// hasFailed is true if an upgrade has failed half way. An upgrade to from then takes the node back.
	hasFailed bool
	// startsPods is true if the node's kubelet has started a test pod.
	startsPods bool
}

func (n *node) due() bool { return n.hasFailed || nodeupgrade.IsDue(n.installed, n.opt.To) }

// prepareWayBack brings the API back if the upgrade undoes a failed one, because all further steps need it.
func (n *node) prepareWayBack(ctx context.Context, c *change.Change) error {
	if !n.hasFailed || n.from != n.opt.To {
		return nil
	}
	ctx, cancel := c.Limit(ctx)
	defer cancel()
	return steps.Do(ctx, c.Reporter, "old kubelet", "Starting the kubelet of "+n.from, func(ctx context.Context, _ status.Step) error {
		return nodeupgrade.RestoreKubelet(ctx, n.drain.Node)
	})
}

// oldKubeletTimeout is short, because a kubelet that is known to fail only turns off the later test.
const oldKubeletTimeout = 20 * time.Second

func (n *node) tryOldKubelet(ctx context.Context) error {
	problem, err := agentclient.TryPod(ctx, n.drain.Node, agentapi.TryPod{ByKubelet: true, Timeout: oldKubeletTimeout})
	n.startsPods = problem == ""
	return err
}

// rollbackTimeout limits a rollback. It is long because kubeadm waits for each static pod.
const rollbackTimeout = 10 * time.Minute

// turn upgrades the node. Only the first control plane of an HA cluster is rolled back on failure.
// Later nodes cannot be, because the cluster-wide configuration is already upgraded. Nor can a
// single control plane, because kubeadm needs a working API server.
func (n *node) turn() change.Turn[*nodeupgrade.Node] {
	name := n.drain.Node.Name
	if !n.due() {
		return change.Turn[*nodeupgrade.Node]{Drain: n.drain, Skip: name + " already runs " + n.opt.To}
	}
	back := steps.Back{Time: rollbackTimeout, Untouched: "run the same command again to resume the upgrade"}
	if n.first && n.drain.IsHAControlPlane() {
		back.Title, back.Untouched = "Rolling back to "+n.from, "nothing was changed"
		back.Undone = "the node was rolled back to " + n.from
	}

	plan := n.plan()
	return change.Turn[*nodeupgrade.Node]{
		Drain: n.drain, State: nodeupgrade.New(n.drain, plan), Title: "Upgrading " + name + " to " + n.opt.To,
		Change: &change.NodeChange{
			From: change.Software{Kubernetes: n.from}, To: change.Software{Kubernetes: n.opt.To}, Upgrade: &plan,
		},
		Steps: nodeupgrade.Steps(), Commit: nodeupgrade.Commit(),
		Back: back,
	}
}

func (n *node) plan() nodeupgrade.Plan {
	return nodeupgrade.Plan{
		From: n.from, To: n.opt.To, First: n.first, StartsPods: n.startsPods, Manifest: n.parts.addTo(n.installed),
		Layers: xslices.Map(n.parts.binaries.Layers, func(l nodeimages.Layer) string { return l.DiffID }),
		Images: xslices.Map(n.parts.images.Images(), func(img nodespec.ImageRecord) string { return img.Ref }),
	}
}
