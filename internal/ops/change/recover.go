package change

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/ops/nodeupgrade"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/provider"
)

// This file finishes or undoes what the record of an earlier command describes.

const (
	// recoveryTimeout limits the recovery of a node. It is long because kubeadm waits for each static pod.
	recoveryTimeout = 10 * time.Minute
	// settleTimeout limits the wait for the pods afterwards. Some are never Ready.
	settleTimeout = time.Minute
	settlePoll    = 500 * time.Millisecond
)

// HasRecord reports whether a command on a cluster is running, or has not reached its verdict.
func HasRecord(ctx context.Context, env *cluster.Env, name string) (bool, error) {
	c, err := withRecord(ctx, env, name)
	if err != nil {
		return false, err
	}
	return !c.record.isEmpty(), nil
}

// IsUpgrading reports whether the upgrade of a node has not finished.
func IsUpgrading(ctx context.Context, env *cluster.Env, name string) (bool, error) {
	c, err := withRecord(ctx, env, name)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(c.record.unfinished(), func(n *NodeChange) bool { return n.Upgrade != nil }), nil
}

func withRecord(ctx context.Context, env *cluster.Env, name string) (*Change, error) {
	c, err := open(ctx, env, Options{Cluster: name})
	if err != nil {
		return nil, err
	}
	return c, c.readRecord(ctx)
}

// HasUnfinishedNodes reports whether Recover would have to change a node.
func (c *Change) HasUnfinishedNodes(ctx context.Context) bool {
	return c.readRecord(ctx) == nil && len(c.record.unfinished()) > 0
}

// Recover is Change.Recover for the commands that take the lock without Run. They call it first.
func Recover(ctx context.Context, env *cluster.Env, kind changespec.Kind, name string) error {
	c, err := open(ctx, env, Options{Kind: kind, Cluster: name})
	if err != nil {
		return err
	}
	return c.lockAndRecover(ctx)
}

// lockAndRecover takes the lock only if there is a record, and releases it again.
func (c *Change) lockAndRecover(ctx context.Context) error {
	if err := c.readRecord(ctx); err != nil {
		return err
	}
	if c.record.isEmpty() {
		return nil
	}

	ctx, unlock, err := clusterlock.Acquire(ctx, c.Env, c.Kind, c.Name, c.Machines)
	if err != nil {
		return err
	}
	defer unlock()
	return c.Recover(ctx)
}

// Recover puts the running nodes back into service that an earlier command has left unfinished, and deletes
// its record. The baseline of a swap or an upgrade remains for the next one. A node that cannot be recovered
// stays in the record, and is an error only for a swap or an upgrade. The cluster must be locked.
func (c *Change) Recover(ctx context.Context) error {
	if err := c.Refresh(ctx); err != nil {
		return err
	}
	if err := c.readRecord(ctx); err != nil {
		return err
	}
	if c.record.isEmpty() {
		return nil
	}

	if err := c.recoverNodes(ctx); err != nil {
		return err
	}

	if err := c.handOver(ctx); err != nil {
		return err
	}
	if !c.keepsBaseline() {
		if err := c.deleteRecord(ctx); err != nil {
			return err
		}
	}
	return c.checkFailed()
}

// handOver stores what the next swap or upgrade needs of the record.
func (c *Change) handOver(ctx context.Context) error {
	if err := c.readBaseline(ctx); err != nil {
		return err
	}
	done := c.record.doneNodes()
	switch {
	case changespec.Named(c.record.Command).Trial:
		return c.leaveUnjudged(ctx, c.record.Baseline, done)
	case len(done) > 0: // a failed command has left its baseline already
		return c.leaveBaseline(ctx, c.stored.baseline, slices.Concat(c.stored.Nodes, done))
	}
	return nil
}

// keepsBaseline reports whether the record's baseline is for this command, or for a start that is still to come.
func (c *Change) keepsBaseline() bool {
	if c.record.Command == changespec.Stop.Name {
		return c.Kind.Recovers == changespec.AfterStart || !c.isAllRunning()
	}
	return c.record.Command == c.Kind.Name && !c.Kind.Trial
}

func (c *Change) recoverNodes(ctx context.Context) error {
	hasRecovered := false
	for _, n := range c.record.unfinished() {
		machine, exists := xslices.Find(c.Machines, func(m cluster.Node) bool { return m.Name == n.Name })
		if !exists {
			n.State = Undone
			continue
		}
		if !machine.IsRunning() || slices.Contains(c.Removing, n.Name) || n.isFailedUpgrade() {
			continue
		}

		err := c.recoverNode(ctx, machine, n)
		if err != nil && (ctx.Err() != nil || !n.hasFailed()) {
			return err
		}
		c.record.Baseline.Progress = provider.NodeTime(ctx, c.Provider, time.Now())
		if err := c.writeRecord(ctx); err != nil {
			return err
		}
		hasRecovered = hasRecovered || err == nil
	}

	if !hasRecovered || c.Kind.Recovers == changespec.AfterStart { // those commands wait for the pods anyway
		return nil
	}
	return steps.Do(ctx, c.Reporter, "settle", "Waiting for pods to start", c.awaitStartingPods)
}

func (c *Change) recoverNode(ctx context.Context, machine cluster.Node, n *NodeChange) error {
	ctx, cancel := context.WithTimeoutCause(ctx, recoveryTimeout, cluster.ChangeTimeoutError(recoveryTimeout))
	defer cancel()

	title := fmt.Sprintf("Recovering %s from an unfinished %s", n.Name, changespec.Named(n.Command).Command)
	err := steps.Do(ctx, c.Reporter, "recover", title, func(ctx context.Context, step status.Step) error {
		return c.returnToService(ctx, machine, n, step)
	})
	n.noteFailure(ctx, err)
	c.etcd = nil
	return err
}

func (c *Change) returnToService(ctx context.Context, machine cluster.Node, n *NodeChange, step status.Step) error {
	if err := c.Connect(ctx); err != nil {
		return err
	}
	node := c.Drain(machine)
	node.Work = n.Command

	outcome := Undone
	if n.State == Changing {
		var err error
		if outcome, err = c.finishOrUndo(ctx, node, n, step); err != nil {
			return err
		}
		if err := c.balance(ctx, node, true); err != nil {
			return err
		}
	}

	if err := node.Uncordon(ctx); err != nil {
		return err
	}
	n.State = outcome
	return nil
}

// finishOrUndo finishes an upgrade, which kubeadm cannot undo in general. It undoes a swap that is not permanent.
func (c *Change) finishOrUndo(ctx context.Context, node *drain.Drain, n *NodeChange, step status.Step) (NodeState, error) {
	if c.Kind.Recovers == changespec.AfterStart {
		if err := node.Node.WaitBooted(ctx); err != nil {
			return "", err
		}
	}
	if n.Upgrade != nil {
		if err := c.balance(ctx, node, false); err != nil {
			return "", err
		}
		return Done, nodeupgrade.New(node, *n.Upgrade).Finish(ctx, step)
	}

	isPermanent, err := c.isSwapPermanent(ctx, node.Node, n)
	if err != nil {
		return "", err
	}
	if isPermanent {
		c.finishSwap(ctx, node.Node, n)
		return Done, nil
	}
	return Undone, c.undoSwap(ctx, node, n, step)
}

// awaitStartingPods keeps the command from measuring, testing or saving the pods that the drain has just moved.
func (c *Change) awaitStartingPods(ctx context.Context, step status.Step) error {
	bounded, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	_ = wait.Poll(bounded, wait.EveryExpensive(settlePoll), func(ctx context.Context) (bool, error) {
		pods, err := apicall.Fetch(ctx, "listing pods", func(ctx context.Context) (*corev1.PodList, error) {
			return c.Client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
		})
		if err != nil {
			return false, err
		}
		pod, found := xslices.Find(pods.Items, isStarting)
		if found {
			step.Detail(drain.PodName(pod))
		}
		return !found, nil
	})
	return context.Cause(ctx)
}

func isStarting(pod corev1.Pod) bool {
	hasEnded := pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
	isLooping := slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.State.Waiting != nil && c.State.Waiting.Reason == "CrashLoopBackOff"
	})
	return !hasEnded && !isLooping && !readiness.PodReady(&pod)
}
