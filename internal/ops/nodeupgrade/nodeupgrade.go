// Package nodeupgrade upgrades Kubernetes in one drained node, which already has the new binaries and images.
// Every step can be repeated, so any command can finish an upgrade that was killed.
package nodeupgrade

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
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// Plan describes the upgrade of a node. It is part of the record of a change; see package change.
type Plan struct {
	// From is the version of the node's kubelet. A worker's may be older than the cluster's.
	From string `json:"from"`
	To   string `json:"to"`
	// First is true if the node's kubeadm upgrades the cluster-wide configuration.
	First bool `json:"first,omitempty"`
	// Layers holds the diff IDs of the unpacked binaries.
	Layers []string `json:"layers"`
	Images []string `json:"images"`
	// StartsPods is true if the old kubelet has started a test pod.
	StartsPods bool `json:"startsPods,omitempty"`
	// Manifest describes the node after the upgrade.
	Manifest nodespec.Manifest `json:"manifest"`
}

// isWayBack reports whether the plan undoes an upgrade that has failed.
func (p Plan) isWayBack() bool { return p.To == p.From }

// Node holds the state of one node's upgrade.
type Node struct {
	drain   *drain.Drain
	plan    Plan
	started time.Time // when the kubelet was last restarted
}

// New returns the upgrade of a node.
func New(n *drain.Drain, plan Plan) *Node {
	return &Node{drain: n, plan: plan}
}

// Steps upgrades a node that is out of the load balancer.
func Steps() []steps.Step[*Node] {
	return []steps.Step[*Node]{
		{Name: "clients", When: (*Node).isHAControlPlane, Run: steps.Quiet((*Node).disconnectClients)},
		{Name: "API access", When: (*Node).isHAControlPlane, Run: steps.Quiet((*Node).useAnyAPIServer), Undo: (*Node).rollBack},
		{Name: "programs", Run: steps.Quiet((*Node).replace)},
		{Name: "CoreDNS", When: (*Node).takesClusterBack, Run: steps.Quiet((*Node).restoreCoreDNS)},
		// Upgrade the static pods, the kubelet configuration and, on the first node, the
		// cluster-wide configuration.
		{Name: "kubeadm", Title: "Running kubeadm upgrade", Run: steps.Quiet((*Node).upgrade)},
		{Name: "kubelet", Run: steps.Quiet((*Node).startNewKubelet)},
		{Name: "test pod", Title: "Starting a test pod", When: (*Node).startedPodBefore, Run: steps.Quiet((*Node).verify)},
		{Name: "readiness", Title: "Waiting for the node", Run: (*Node).await},
	}
}

// Commit makes Steps permanent.
func Commit() []steps.Step[*Node] {
	return []steps.Step[*Node]{
		{Name: "pin images", Run: steps.Quiet((*Node).pinImages)},
		{Name: "record", Run: steps.Quiet((*Node).record), NoReturn: true},
	}
}

// RestoreKubelet starts the kubelet that a control plane node had before a failed upgrade, and waits for its API
// server. After a reboot, the API is down if the new kubelet does not start.
func RestoreKubelet(ctx context.Context, n cluster.Node) error {
	if err := restoreBinaries(ctx, n); err != nil {
		return err
	}
	if err := n.Run(ctx, "systemctl", "restart", "kubelet"); err != nil {
		return err
	}
	return ready.Await(ctx, status.Discard, ready.APIServer(n))
}

// IsDue reports whether a node needs an upgrade to a version. A half-upgraded node does, because the new
// version is recorded last.
func IsDue(installed nodespec.Manifest, to string) bool {
	return installed.Kubernetes != to || cluster.KubeletOf(installed) != to
}

// Finish completes an upgrade that was interrupted at any step.
func (n *Node) Finish(ctx context.Context, step status.Step) error {
	installed, err := imageparts.Manifest(ctx, n.drain.Node)
	if err != nil {
		return err
	}
	if !IsDue(installed, n.plan.To) && !n.plan.isWayBack() {
		return nil
	}
	return steps.Run(ctx, n, step, steps.Back{}, slices.Concat(Steps(), Commit()))
}

func (n *Node) isHAControlPlane() bool { return n.drain.IsHAControlPlane() }

// disconnectClients closes the load balancer's connections to the node, because its API server accepts
// requests without answering them while kubeadm restarts the local etcd.
func (n *Node) disconnectClients(ctx context.Context) error {
	return xslices.Parallel(ctx, apiservers.Balancers(n.drain.Machines), func(ctx context.Context, lb cluster.Node) error {
		return apiservers.SettleBalancer(ctx, lb, "cut")
	})
}

// useAnyAPIServer switches the kubelet from the local API server to the load-balanced endpoint.
// Otherwise, the kubelet would not start static pods while the local server restarts. kubeadm later
// switches the kubelet back.
func (n *Node) useAnyAPIServer(ctx context.Context) error {
	nodeConf, err := n.drain.Node.Config(ctx)
	if err != nil {
		return err
	}
	server := fmt.Sprintf("s|server: .*|server: https://%s:%d|", nodeConf.APIHost, nodespec.APIPort)
	if err := n.drain.Node.Run(ctx, "sed", "-i", server, nodespec.KubeletConf); err != nil {
		return err
	}
	return n.drain.Node.Run(ctx, "systemctl", "restart", "kubelet")
}

// replace also makes the node boot with an agent that knows which feature gates the new kubelet has.
func (n *Node) replace(ctx context.Context) error {
	install := agentapi.Install{Transaction: agentapi.UpgradeTransaction, Layers: xslices.Map(n.plan.Layers, imageparts.Dir)}
	return agentclient.Do(ctx, n.drain.Node, agentapi.StepTakeOver, agentapi.StepInstall.With(install))
}

func restoreBinaries(ctx context.Context, n cluster.Node) error {
	return agentclient.Do(ctx, n, agentapi.StepRollBack.With(agentapi.UpgradeTransaction))
}

func (n *Node) startedPodBefore() bool { return n.plan.StartsPods }

func (n *Node) verify(ctx context.Context) error {
	return agentclient.VerifyPod(ctx, n.drain.Node, agentapi.TryPod{ByKubelet: true})
}

func (n *Node) takesClusterBack() bool { return n.plan.First && n.plan.isWayBack() }

// restoreCoreDNS gives CoreDNS its old image, because kubeadm fails on a version that is newer than it knows.
func (n *Node) restoreCoreDNS(ctx context.Context) error {
	image, found := xslices.Find(n.plan.Images, func(ref string) bool { return nodeimage.ShortName(ref) == "coredns" })
	if !found {
		return nil
	}
	return n.drain.Node.Run(ctx, "kubectl", "--kubeconfig", nodespec.AdminConf, "--namespace", "kube-system",
		"set", "image", "deployments", "--selector", "k8s-app=kube-dns", "coredns="+image)
}

func (n *Node) upgrade(ctx context.Context) error {
	return n.kubeadm(ctx, n.plan.To, n.plan.isWayBack())
}

// kubeadm runs "kubeadm upgrade" in the node. It uses flock to wait for any kubeadm process that a
// killed upgrade left running.
func (n *Node) kubeadm(ctx context.Context, to string, back bool) error {
	config, err := n.drain.Node.ReadFile(ctx, nodespec.KubeadmFile)
	if err != nil && !errors.Is(err, provider.ErrNotFound) {
		return err
	}
	upgrade := kubeadm.Upgrade{To: to, IsFirst: n.plan.First, IsDowngrade: back}
	command, err := n.adapt(ctx, upgrade).Command(config)
	if err != nil {
		return err
	}
	env, err := n.drain.Node.Environment(ctx)
	if err != nil {
		return err
	}
	command = kubeadm.WithoutProxyLogins(command, env)
	conf, err := n.drain.Node.Config(ctx)
	if err != nil {
		return err
	}

	if n.drain.Node.IsControlPlane() && !conf.KubeadmDefaults {
		runtime, err := cri.Get(conf.Runtime)
		if err != nil {
			return err
		}
		end := n.drain.HurryStaticPods(ctx, runtime)
		defer end()
	}
	return n.drain.Node.Run(ctx, append([]string{"flock", "/run/kluster-upgrade"}, command...)...)
}

func (n *Node) startNewKubelet(ctx context.Context) error { return n.restartKubelet(ctx, n.plan.To) }

// restartKubelet restarts the kubelet, whose installed binary must have the given version.
func (n *Node) restartKubelet(ctx context.Context, version string) error {
	if err := n.setFeatureGates(ctx, version); err != nil {
		return err
	}
	n.started = time.Now()
	return n.drain.Node.Run(ctx, "systemctl", "restart", "kubelet")
}

// setFeatureGates sets the kubelet feature gates that the container runtime needs with the given
// Kubernetes version.
func (n *Node) setFeatureGates(ctx context.Context, version string) error {
	runtime, err := n.drain.Node.Runtime(ctx)
	if err != nil || len(runtime.FeatureGates) == 0 {
		return err
	}
	text, err := runtime.KubeletDropIn(version)
	if err != nil {
		return err
	}
	if text == nil {
		return n.drain.Node.Run(ctx, "rm", "-f", nodespec.RuntimeDropIn)
	}
	if err := n.drain.Node.PutFiles(ctx, nodespec.File{Path: nodespec.RuntimeDropIn, Mode: 0o644, Data: text}); err != nil {
		return err
	}
	// Add the --config-dir flag, which is missing on nodes that had no drop-in files.
	return n.drain.Node.Run(ctx, "sed", "-i", `/--config-dir=/! s|"$| --config-dir=`+nodespec.KubeletDropIns+`"|`, "/var/lib/kubelet/kubeadm-flags.env")
}

func (n *Node) await(ctx context.Context, step status.Step) error {
	return n.awaitVersion(ctx, step, n.plan.To)
}

func (n *Node) awaitVersion(ctx context.Context, step status.Step, version string) error {
	if err := n.awaitControlPlane(ctx, step); err != nil {
		return err
	}
	return n.drain.Await(ctx, step, ready.Expectation{Started: n.started, Differs: func(info corev1.NodeSystemInfo) string {
		if nodespec.Release(info.KubeletVersion) != version {
			return "the kubelet reports version " + info.KubeletVersion
		}
		return ""
	}})
}

// rollBack restores the previous version on the node and in the cluster-wide configuration. etcd is
// not downgraded, because an older version may not be able to read the data.
func (n *Node) rollBack(ctx context.Context) error {
	if err := restoreBinaries(ctx, n.drain.Node); err != nil {
		return err
	}
	// The kubelet is restarted twice: before kubeadm, which needs it to start the static pods, and
	// after kubeadm, which rewrites its configuration.
	if err := errors.Join(n.setFeatureGates(ctx, n.plan.From), n.useAnyAPIServer(ctx)); err != nil {
		return err
	}
	if err := n.kubeadm(ctx, n.plan.From, true); err != nil {
		return err
	}
	if err := n.restartKubelet(ctx, n.plan.From); err != nil {
		return err
	}
	if err := n.awaitVersion(ctx, status.Discard, n.plan.From); err != nil {
		return err
	}
	n.drain.HalfChanged = false
	return nil
}

// pinImages pins the new version's images, so that "crictl rmi --prune" does not remove them.
func (n *Node) pinImages(ctx context.Context) error {
	runtime, err := n.drain.Node.Runtime(ctx)
	if err != nil || runtime.PinCommand == nil {
		return err
	}
	return n.drain.Node.Run(ctx, slices.Concat(runtime.PinCommand, n.plan.Images)...)
}

func (n *Node) record(ctx context.Context) error {
	if err := agentclient.Do(ctx, n.drain.Node, agentapi.StepCommit.With(agentapi.UpgradeTransaction)); err != nil {
		return err
	}
	return imageparts.WriteManifest(ctx, n.drain.Node, n.plan.Manifest)
}
