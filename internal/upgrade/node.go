package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/change"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/cluster/nodeparts"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/kubeadm"
	"github.com/kluster-project/kluster/provider"
)

// node holds the state of one node's upgrade.
type node struct {
	drain     *drain.Node
	opt       Options
	holds     nodespec.Manifest
	from      string // current kubelet version; a worker's may be older than the cluster's
	balancers []provider.Node
	first     bool // whether this node's kubeadm upgrades the cluster-wide configuration
	parts     *parts
	started   time.Time // when the kubelet was last restarted
}

// due reports whether the node still needs upgrading. A half-upgraded node does, because the new
// version is recorded only at the end of its upgrade.
func (n *node) due() bool { return n.holds.Kubernetes != n.opt.To || n.from != n.opt.To }

// rollbackTimeout limits a rollback. It is long because kubeadm waits for each static pod.
const rollbackTimeout = 10 * time.Minute

// turn upgrades the node. Only the first control plane of an HA cluster is rolled back on failure.
// Later nodes cannot be, because the cluster-wide configuration is already upgraded. Nor can a
// single control plane, because kubeadm needs a working API server.
func (n *node) turn() change.Turn[*node] {
	name := n.drain.Machine.Name
	if !n.due() {
		return change.Turn[*node]{Node: n.drain, Skip: name + " already runs " + n.opt.To}
	}
	back := steps.Back{Time: rollbackTimeout, Untouched: "run the same command again to resume the upgrade"}
	if n.first && n.isHAControlPlane() {
		back.Title, back.Untouched = "Rolling back to "+n.from, "nothing was changed"
		back.Undone = "the node was rolled back to " + n.from
	}
	return change.Turn[*node]{
		Node: n.drain, State: n, Title: "Upgrading " + name + " to " + n.opt.To,
		Back: back, StuckHint: "run the same command again to retry the upgrade",
		Steps: []steps.Step[*node]{
			{Name: "clients", When: (*node).isHAControlPlane, Run: steps.Quiet((*node).disconnectClients)},
			{Name: "API access", When: (*node).isHAControlPlane, Run: steps.Quiet((*node).useAnyAPIServer), Undo: (*node).rollBack},
			{Name: "programs", Run: steps.Quiet((*node).replace)},
			// Upgrade the static pods, the kubelet configuration and, on the first node, the
			// cluster-wide configuration.
			{Name: "kubeadm", Title: "Running kubeadm upgrade", Run: steps.Quiet((*node).upgrade)},
			{Name: "kubelet", Run: steps.Quiet((*node).startNewKubelet)},
			{Name: "readiness", Title: "Waiting for the node", Run: (*node).await},
		},
		Commit: []steps.Step[*node]{
			{Name: "pin images", Run: steps.Quiet((*node).pinImages)},
			{Name: "record", Run: steps.Quiet((*node).record), NoReturn: true},
		},
	}
}

func (n *node) isHAControlPlane() bool { return n.drain.IsHAControlPlane() }

// disconnectClients closes the load balancer's connections to the node, because its API server accepts
// requests without answering them while kubeadm restarts the local etcd.
func (n *node) disconnectClients(ctx context.Context) error {
	return xslices.Parallel(ctx, n.balancers, func(ctx context.Context, lb provider.Node) error {
		return apiservers.SettleBalancer(ctx, n.drain.Provider, lb, "cut")
	})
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
	if err != nil || len(runtime.FeatureGates) == 0 {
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
	n.drain.HalfChanged = false
	return nil
}

// pinImages pins the new version's images, so that "crictl rmi --prune" does not remove them.
func (n *node) pinImages(ctx context.Context) error {
	runtime, err := cluster.RuntimeOf(ctx, n.drain.Provider, n.drain.Machine)
	if err != nil || runtime.PinCommand == nil {
		return err
	}
	refs := xslices.Map(n.parts.images.Images(), func(img nodespec.ImageRecord) string { return img.Ref })
	return n.drain.Do(ctx, slices.Concat(runtime.PinCommand, refs)...)
}

func (n *node) record(ctx context.Context) error {
	return nodeparts.Keep(ctx, n.drain.Env, n.drain.Machine, n.parts.addTo(n.holds))
}
