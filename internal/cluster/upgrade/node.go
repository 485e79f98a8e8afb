package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/bring"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/kubeadm"
	"github.com/kluster-project/kluster/internal/loadbalancer"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/internal/steps"
	"github.com/kluster-project/kluster/provider"
)

// node is the upgrade of one node.
type node struct {
	*drain.Node
	opt       Options
	holds     nodespec.Manifest
	from      string // the version of its kubelet, that of the rest or on a worker an older one
	balancers []provider.Node
	first     bool // whose kubeadm upgrades the cluster's configuration
	left      bool // in the middle, by an upgrade that was killed or by this one
	parts     *parts
	started   time.Time // when the kubelet was told to
}

// due reports whether the node has yet to be upgraded. Its record is written last.
func (n *node) due() bool { return n.holds.Kubernetes != n.opt.To || n.from != n.opt.To }

func plan() []steps.Step[*node] {
	return []steps.Step[*node]{
		{Name: "check", Run: (*node).check},
		{Name: "cordon", Run: steps.Quiet((*node).Cordon), Undo: (*node).uncordonBack},
		{Name: "drain", Run: (*node).Drain},
		{Name: "leave the load balancer", When: (*node).isOneOfSeveral, Run: steps.Quiet((*node).sendClientsAway), Undo: (*node).letClientsBack},
		{Name: "API access", When: (*node).isOneOfSeveral, Run: steps.Quiet((*node).askAnyAPI), Undo: (*node).back},
		{Name: "programs", Run: steps.Quiet((*node).replace)},
		// Static pods, the kubelet's configuration and, once per cluster, what the API keeps.
		{Name: "kubeadm", Run: steps.Quiet((*node).upgrade)},
		{Name: "kubelet", Run: steps.Quiet((*node).startAnew)},
		{Name: "readiness", Run: (*node).await},
		{Name: "back to the load balancer", When: (*node).isOneOfSeveral, Run: steps.Quiet((*node).letClientsBack)},
		{Name: "pin images", Run: steps.Quiet((*node).pinImages)},
		{Name: "record", Run: steps.Quiet((*node).record), NoReturn: true},
		{Name: "uncordon", Run: steps.Quiet((*node).Uncordon)},
	}
}

// backTime bounds the way back, in which kubeadm waits for each static pod.
const backTime = 10 * time.Minute

// run does the plan. Only the first of several control planes goes back when that fails: the
// cluster's configuration has the new version by the time of the others, and without an API
// there is nobody that kubeadm could go back with.
func (n *node) run(ctx context.Context) (err error) {
	whole := n.Reporter.Step(n.Machine.Name+" to "+n.opt.To, 0)
	defer func() { whole.End(err) }()
	ctx, cancel := context.WithTimeoutCause(ctx, n.opt.Timeout, cluster.LateChange(n.opt.Timeout))
	defer cancel()
	todo, back := plan(), steps.Back{
		Title: "the way back to " + n.from, Time: backTime,
		Untouched: "nothing was changed", Undone: "the node has " + n.from + " as before",
	}
	if !n.first || !n.isOneOfSeveral() {
		back.Untouched = "the same command goes on with the upgrade"
		for i := range todo {
			todo[i].Undo = nil
		}
	}
	if err = steps.Run(ctx, n, whole, back, todo); err == nil {
		return nil
	}
	if _, stuck := errors.AsType[*steps.UndoError](err); stuck {
		err = failure.With(err, failure.Hint("the same command tries the upgrade again"))
	}
	return fmt.Errorf("node %s: %w", n.Machine.Name, err)
}

func (n *node) check(ctx context.Context, step status.Step) error {
	if n.left {
		return nil
	}
	if err := n.Refuse(ctx); err != nil {
		return err
	}
	return n.AwaitBudgets(ctx, step)
}

// isOneOfSeveral reports whether other control planes serve the API while this one does not.
func (n *node) isOneOfSeveral() bool {
	return cluster.IsControlPlane(n.Machine) && slices.ContainsFunc(n.Cluster, func(o provider.Node) bool {
		return cluster.IsControlPlane(o) && o.ID != n.Machine.ID
	})
}

// sendClientsAway leaves the API to the other control planes: while kubeadm restarts this one's
// etcd, its API server takes requests that it does not answer.
func (n *node) sendClientsAway(ctx context.Context) error {
	return n.balance(ctx, func(s loadbalancer.Backend) bool { return s.Name == n.Machine.Name })
}

func (n *node) letClientsBack(ctx context.Context) error {
	return n.balance(ctx, func(loadbalancer.Backend) bool { return false })
}

// balance has the load balancers lead to all API servers but those that are left out.
func (n *node) balance(ctx context.Context, leftOut func(loadbalancer.Backend) bool) error {
	members, err := n.Members(ctx, n.Cluster)
	if err != nil {
		return err
	}
	return n.SendClientsTo(ctx, n.balancers, slices.DeleteFunc(cluster.APIServersOf(members), leftOut))
}

// askAnyAPI lets the kubelet go on while kubeadm restarts the node's etcd and API server: it asks
// that one alone, and starts no static pod before it has its answers. kubeadm undoes this.
func (n *node) askAnyAPI(ctx context.Context) error {
	nodeConf, err := n.NodeConf(ctx, n.Machine)
	if err != nil {
		return err
	}
	server := fmt.Sprintf("s|server: .*|server: https://%s:%d|", nodeConf.APIHost, nodespec.APIPort)
	if err := n.Do(ctx, "sed", "-i", server, nodespec.KubeletConf); err != nil {
		return err
	}
	return n.Do(ctx, "systemctl", "restart", "kubelet")
}

func (n *node) replace(ctx context.Context) error {
	return bring.New(n.Manager).Replace(ctx, n.Machine, n.parts.programs)
}

func (n *node) upgrade(ctx context.Context) error {
	return n.kubeadm(ctx, n.opt.To, false)
}

// kubeadm lets the node's kubeadm bring it to its own version. One that a killed upgrade has
// left there ends first.
func (n *node) kubeadm(ctx context.Context, to string, back bool) error {
	config, err := n.ReadFile(ctx, n.Machine.ID, nodespec.KubeadmFile)
	if err != nil && !errors.Is(err, provider.ErrNotFound) {
		return err
	}
	command, err := kubeadm.UpgradeCommand(to, n.first, back, config)
	if err != nil {
		return err
	}
	return n.Do(ctx, append([]string{"flock", "/run/kluster-upgrade"}, command...)...)
}

func (n *node) startAnew(ctx context.Context) error { return n.restartKubelet(ctx, n.opt.To) }

// restartKubelet starts the kubelet of a version, which the node has by now.
func (n *node) restartKubelet(ctx context.Context, version string) error {
	if err := n.passGates(ctx, version); err != nil {
		return err
	}
	n.started = time.Now()
	return n.Do(ctx, "systemctl", "restart", "kubelet")
}

// passGates gives the kubelet the feature gates that its version needs beside the container
// runtime.
func (n *node) passGates(ctx context.Context, version string) error {
	runtime, err := n.RuntimeOf(ctx, n.Machine)
	if err != nil || len(runtime.Gates) == 0 {
		return err
	}
	text, err := runtime.KubeletDropIn(version)
	if err != nil {
		return err
	}
	if text == nil {
		return n.Do(ctx, "rm", "-f", nodespec.RuntimeDropIn)
	}
	if err := n.PutFiles(ctx, n.Machine, nodespec.File{Path: nodespec.RuntimeDropIn, Mode: 0o644, Data: text}); err != nil {
		return err
	}
	// A node that had no such files does not look for them.
	return n.Do(ctx, "sed", "-i", `/--config-dir=/! s|"$| --config-dir=`+nodespec.KubeletDropIns+`"|`, "/var/lib/kubelet/kubeadm-flags.env")
}

func (n *node) await(ctx context.Context, step status.Step) error {
	return n.awaitVersion(ctx, step, n.opt.To)
}

func (n *node) awaitVersion(ctx context.Context, step status.Step, version string) error {
	return n.Await(ctx, step, n.started, func(info corev1.NodeSystemInfo) string {
		if nodespec.Release(info.KubeletVersion) != version {
			return "its kubelet has " + info.KubeletVersion
		}
		return ""
	})
}

// back brings the node, and what the API keeps of the cluster's configuration, to the version
// of before. etcd stays what it is: an older one may not read its data.
func (n *node) back(ctx context.Context) error {
	n.left = true
	if err := bring.New(n.Manager).PutBack(ctx, n.Machine); err != nil {
		return err
	}
	// kubeadm waits for pods that the kubelet starts, and changes the kubelet's configuration.
	if err := errors.Join(n.passGates(ctx, n.from), n.askAnyAPI(ctx)); err != nil {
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
	n.left = false
	return nil
}

// uncordonBack leaves a node cordoned that could not be brought back: the next upgrade knows it
// by that.
func (n *node) uncordonBack(ctx context.Context) error {
	if n.left {
		return nil
	}
	return n.Uncordon(ctx)
}

// pinImages protects the new version's images from "crictl rmi --prune", like the preloaded ones.
func (n *node) pinImages(ctx context.Context) error {
	runtime, err := n.RuntimeOf(ctx, n.Machine)
	if err != nil || runtime.Pin == nil {
		return err
	}
	command := slices.Clone(runtime.Pin)
	for _, img := range n.parts.images.Images() {
		command = append(command, img.Ref)
	}
	return n.Do(ctx, command...)
}

func (n *node) record(ctx context.Context) error {
	return bring.New(n.Manager).Keep(ctx, n.Machine, n.parts.in(n.holds))
}
