package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/cluster/nodeparts"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/kubeadm"
	"github.com/kluster-project/kluster/internal/kube/loadbalancer"
	"github.com/kluster-project/kluster/provider"
)

// node holds the state of one node's upgrade.
type node struct {
	drain        *drain.Node
	opt          Options
	holds        nodespec.Manifest
	from         string // current kubelet version; a worker's may be older than the cluster's
	balancers    []provider.Node
	first        bool // whether this node's kubeadm upgrades the cluster-wide configuration
	halfUpgraded bool // left half-upgraded by a killed upgrade or a failed rollback
	parts        *parts
	started      time.Time // when the kubelet was last restarted
}

// due reports whether the node still needs upgrading. A half-upgraded node does, because the new
// version is recorded only at the end of its upgrade.
func (n *node) due() bool { return n.holds.Kubernetes != n.opt.To || n.from != n.opt.To }

func plan() []steps.Step[*node] {
	return []steps.Step[*node]{
		{Name: "check", Title: "Running preflight checks", Run: (*node).check},
		{Name: "cordon", Run: steps.Quiet((*node).cordon), Undo: (*node).undoCordon},
		{Name: "drain", Title: "Draining the node", Run: (*node).evictPods},
		{Name: "leave the load balancer", When: (*node).isHAControlPlane, Run: steps.Quiet((*node).leaveBalancer), Undo: (*node).rejoinBalancer},
		{Name: "API access", When: (*node).isHAControlPlane, Run: steps.Quiet((*node).useAnyAPIServer), Undo: (*node).rollBack},
		{Name: "programs", Run: steps.Quiet((*node).replace)},
		// Upgrade the static pods, the kubelet configuration and, on the first node, the
		// cluster-wide configuration.
		{Name: "kubeadm", Title: "Running kubeadm upgrade", Run: steps.Quiet((*node).upgrade)},
		{Name: "kubelet", Run: steps.Quiet((*node).startNewKubelet)},
		{Name: "readiness", Title: "Waiting for the node", Run: (*node).await},
		{Name: "back to the load balancer", When: (*node).isHAControlPlane, Run: steps.Quiet((*node).rejoinBalancer)},
		{Name: "pin images", Run: steps.Quiet((*node).pinImages)},
		{Name: "record", Run: steps.Quiet((*node).record), NoReturn: true},
		{Name: "uncordon", Run: steps.Quiet((*node).uncordon)},
	}
}

// rollbackTimeout limits a rollback. It is long because kubeadm waits for each static pod.
const rollbackTimeout = 10 * time.Minute

// run upgrades the node. Only the first control plane of an HA cluster is rolled back on failure.
// Later nodes cannot be, because the cluster-wide configuration is already upgraded. Nor can a
// single control plane, because kubeadm needs a working API server.
func (n *node) run(ctx context.Context) (err error) {
	whole := n.drain.Reporter.Step("Upgrading "+n.drain.Machine.Name+" to "+n.opt.To, 0)
	defer func() { whole.End(err) }()
	ctx, cancel := context.WithTimeoutCause(ctx, n.opt.Timeout, cluster.ChangeTimeoutError(n.opt.Timeout))
	defer cancel()
	todo, back := plan(), steps.Back{
		Title: "Rolling back to " + n.from, Time: rollbackTimeout,
		Untouched: "nothing was changed", Undone: "the node was rolled back to " + n.from,
	}
	if !n.first || !n.isHAControlPlane() {
		back.Untouched = "run the same command again to resume the upgrade"
		for i := range todo {
			todo[i].Undo = nil
		}
	}
	if err = steps.Run(ctx, n, whole, back, todo); err == nil {
		return nil
	}
	if _, stuck := errors.AsType[*steps.UndoError](err); stuck {
		err = failure.With(err, failure.Hint("run the same command again to retry the upgrade"))
	}
	return fmt.Errorf("node %s: %w", n.drain.Machine.Name, err)
}

func (n *node) check(ctx context.Context, step status.Step) error {
	if n.halfUpgraded {
		return nil
	}
	if err := n.drain.Refuse(ctx); err != nil {
		return err
	}
	return n.drain.AwaitBudgets(ctx, step)
}

// isHAControlPlane reports whether the node is one of several control planes.
func (n *node) isHAControlPlane() bool {
	return cluster.IsControlPlane(n.drain.Machine) && slices.ContainsFunc(n.drain.Cluster, func(o provider.Node) bool {
		return cluster.IsControlPlane(o) && o.ID != n.drain.Machine.ID
	})
}

// leaveBalancer removes the node from the load balancer, because the node's API server accepts
// requests without answering them while kubeadm restarts the local etcd.
func (n *node) leaveBalancer(ctx context.Context) error {
	return n.balance(ctx, func(s loadbalancer.Backend) bool { return s.Name == n.drain.Machine.Name })
}

func (n *node) rejoinBalancer(ctx context.Context) error {
	return n.balance(ctx, func(loadbalancer.Backend) bool { return false })
}

// balance points the load balancers at all API servers except those for which leftOut returns true.
func (n *node) balance(ctx context.Context, leftOut func(loadbalancer.Backend) bool) error {
	members, err := apiservers.Members(ctx, n.drain.Provider, n.drain.Cluster)
	if err != nil {
		return err
	}
	return apiservers.SendClientsTo(ctx, n.drain.Provider, n.balancers, slices.DeleteFunc(apiservers.Backends(members), leftOut))
}

// useAnyAPIServer switches the kubelet from the local API server to the load-balanced endpoint.
// Otherwise, the kubelet would not start static pods while the local server restarts. kubeadm later
// switches the kubelet back.
func (n *node) useAnyAPIServer(ctx context.Context) error {
	nodeConf, err := cluster.NodeConf(ctx, n.drain.Provider, n.drain.Machine)
	if err != nil {
		return err
	}
	server := fmt.Sprintf("s|server: .*|server: https://%s:%d|", nodeConf.APIHost, nodespec.APIPort)
	if err := n.drain.Do(ctx, "sed", "-i", server, nodespec.KubeletConf); err != nil {
		return err
	}
	return n.drain.Do(ctx, "systemctl", "restart", "kubelet")
}

func (n *node) replace(ctx context.Context) error {
	return nodeparts.Replace(ctx, n.drain.Env, n.drain.Machine, n.parts.binaries)
}

func (n *node) upgrade(ctx context.Context) error {
	return n.kubeadm(ctx, n.opt.To, false)
}

// kubeadm runs "kubeadm upgrade" in the node. It uses flock to wait for any kubeadm process that a
// killed upgrade left running.
func (n *node) kubeadm(ctx context.Context, to string, back bool) error {
	config, err := innode.ReadFile(ctx, n.drain.Provider, n.drain.Machine.ID, nodespec.KubeadmFile)
	if err != nil && !errors.Is(err, provider.ErrNotFound) {
		return err
	}
	command, err := kubeadm.UpgradeCommand(to, n.first, back, config)
	if err != nil {
		return err
	}
	return n.drain.Do(ctx, append([]string{"flock", "/run/kluster-upgrade"}, command...)...)
}

func (n *node) startNewKubelet(ctx context.Context) error { return n.restartKubelet(ctx, n.opt.To) }

// restartKubelet restarts the kubelet, whose installed binary must have the given version.
func (n *node) restartKubelet(ctx context.Context, version string) error {
	if err := n.setFeatureGates(ctx, version); err != nil {
		return err
	}
	n.started = time.Now()
	return n.drain.Do(ctx, "systemctl", "restart", "kubelet")
}

// setFeatureGates sets the kubelet feature gates that the container runtime needs with the given
// Kubernetes version.
func (n *node) setFeatureGates(ctx context.Context, version string) error {
	runtime, err := cluster.RuntimeOf(ctx, n.drain.Provider, n.drain.Machine)
	if err != nil || len(runtime.Gates) == 0 {
		return err
	}
	text, err := runtime.KubeletDropIn(version)
	if err != nil {
		return err
	}
	if text == nil {
		return n.drain.Do(ctx, "rm", "-f", nodespec.RuntimeDropIn)
	}
	if err := innode.PutFiles(ctx, n.drain.Provider, n.drain.Machine, nodespec.File{Path: nodespec.RuntimeDropIn, Mode: 0o644, Data: text}); err != nil {
		return err
	}
	// Add the --config-dir flag, which is missing on nodes that had no drop-in files.
	return n.drain.Do(ctx, "sed", "-i", `/--config-dir=/! s|"$| --config-dir=`+nodespec.KubeletDropIns+`"|`, "/var/lib/kubelet/kubeadm-flags.env")
}

func (n *node) await(ctx context.Context, step status.Step) error {
	return n.awaitVersion(ctx, step, n.opt.To)
}

func (n *node) awaitVersion(ctx context.Context, step status.Step, version string) error {
	if err := n.awaitControlPlane(ctx, step); err != nil {
		return err
	}
	return n.drain.Await(ctx, step, n.started, func(info corev1.NodeSystemInfo) string {
		if nodespec.Release(info.KubeletVersion) != version {
			return "the kubelet reports version " + info.KubeletVersion
		}
		return ""
	})
}

// rollBack restores the previous version on the node and in the cluster-wide configuration. etcd is
// not downgraded, because an older version may not be able to read the data.
func (n *node) rollBack(ctx context.Context) error {
	n.halfUpgraded = true
	if err := nodeparts.Restore(ctx, n.drain.Env, n.drain.Machine); err != nil {
		return err
	}
	// The kubelet is restarted twice: before kubeadm, which needs it to start the static pods, and
	// after kubeadm, which rewrites its configuration.
	if err := errors.Join(n.setFeatureGates(ctx, n.from), n.useAnyAPIServer(ctx)); err != nil {
		return err
	}
	if err := n.kubeadm(ctx, n.from, true); err != nil {
		return err
	}
	if err := n.restartKubelet(ctx, n.from); err != nil {
		return err
	}
	if err := n.awaitVersion(ctx, status.Discard, n.from); err != nil {
		return err
	}
	n.halfUpgraded = false
	return nil
}

// undoCordon uncordons the node. If the rollback failed, the node stays cordoned, so that the next
// upgrade can recognize it as half-upgraded.
func (n *node) undoCordon(ctx context.Context) error {
	if n.halfUpgraded {
		return nil
	}
	return n.drain.Uncordon(ctx)
}

// pinImages pins the new version's images, so that "crictl rmi --prune" does not remove them.
func (n *node) pinImages(ctx context.Context) error {
	runtime, err := cluster.RuntimeOf(ctx, n.drain.Provider, n.drain.Machine)
	if err != nil || runtime.Pin == nil {
		return err
	}
	refs := xslices.Map(n.parts.images.Images(), func(img nodespec.ImageRecord) string { return img.Ref })
	return n.drain.Do(ctx, slices.Concat(runtime.Pin, refs)...)
}

func (n *node) record(ctx context.Context) error {
	return nodeparts.Keep(ctx, n.drain.Env, n.drain.Machine, n.parts.addTo(n.holds))
}

func (n *node) cordon(ctx context.Context) error   { return n.drain.Cordon(ctx) }
func (n *node) uncordon(ctx context.Context) error { return n.drain.Uncordon(ctx) }

func (n *node) evictPods(ctx context.Context, step status.Step) error {
	return n.drain.Drain(ctx, step)
}
