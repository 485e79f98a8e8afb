package lifecycle

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Clocks keep running during a pause, so a resumed process finds that every Lease and heartbeat it
// watches has expired. It starts counting again if the object has changed since it last looked. A
// pause therefore freezes the watchers first, and then changes all those objects.

//go:embed pause.sh
var pauseScript string

const (
	// pausedFile holds the time at which a node's pods were frozen, by the node's clock.
	pausedFile = "/var/lib/kubelet/kluster-paused"
	// renewalTime is how long a leader may need to renew its Lease. It gives up if it is frozen meanwhile.
	renewalTime = 100 * time.Millisecond
	maxFreezes  = 10
	// prepareTimeout is shorter than the timer in pause.sh.
	prepareTimeout = 8 * time.Second
)

// pausesCluster is false for single nodes. The rest of the cluster keeps running, and must notice.
func pausesCluster(l *operation) bool {
	return len(l.opt.Nodes) == 0 && allUp(l.machines)
}

// preparePause never fails, because a cluster with a broken API can be paused too.
func (l *operation) preparePause(ctx context.Context) error {
	bounded, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	if err := l.renewAll(bounded); err != nil && ctx.Err() == nil {
		l.env.Reporter.Note("warning: leaders may change when the cluster resumes: %v", err)
	}
	return context.Cause(ctx)
}

// renewAll renews the Leases and heartbeats of a cluster that is about to pause.
func (l *operation) renewAll(ctx context.Context) error {
	if err := l.connect(ctx); err != nil {
		return err
	}
	nodes, err := l.cluster.Client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: nodespec.RealNodes})
	if err != nil {
		return err
	}
	elections, err := l.freezeBetweenRenewals(ctx)
	if err != nil {
		return err
	}
	return errors.Join(
		xslices.Parallel(ctx, elections, l.renewLease),
		xslices.Parallel(ctx, nodes.Items, l.renewHeartbeat),
	)
}

// freezeBetweenRenewals freezes the pods at a moment when no leader waits for the API, and returns
// the Leases that they hold.
func (l *operation) freezeBetweenRenewals(ctx context.Context) ([]coordinationv1.Lease, error) {
	for attempt := 1; ; attempt++ {
		at, err := l.freeze(ctx)
		if err != nil {
			return nil, err
		}
		elections, err := ready.HeldLeases(ctx, l.cluster.Cluster, at)
		isRenewing := func(lease coordinationv1.Lease) bool { return readiness.RenewedSince(&lease, at.Add(-renewalTime)) }
		if err != nil || attempt == maxFreezes || !slices.ContainsFunc(elections, isRenewing) {
			return elections, err
		}
		if err := l.each(isNode, func(n *machine) error { return thaw(ctx, n) }); err != nil {
			return nil, err
		}
		wait.For(ctx, renewalTime)
	}
}

// freeze returns the time at which the first node's pods were frozen.
func (l *operation) freeze(ctx context.Context) (time.Time, error) {
	err := l.each(isNode, func(n *machine) error {
		var out strings.Builder
		err := n.Script(ctx, pauseScript, provider.Command{Args: []string{"freeze", pausedFile}, Stdout: &out})
		if err == nil {
			n.frozenAt, err = time.Parse(time.RFC3339, strings.TrimSpace(out.String()))
		}
		return err
	})
	if err != nil {
		return time.Time{}, fmt.Errorf("freezing the pods: %w", err)
	}
	return frozenAt(l.batch), nil
}

// frozenAt returns the earliest time at which a node's pods were frozen, or zero if none were.
func frozenAt(machines []*machine) time.Time {
	times := xslices.Distinct(xslices.Map(machines, func(n *machine) time.Time { return n.frozenAt }))
	if len(times) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(times, time.Time.Compare)
}

func thaw(ctx context.Context, n *machine) error {
	return n.Script(ctx, pauseScript, provider.Command{Args: []string{"thaw", pausedFile}})
}

// thawResumed thaws a node's pods, if the pause had frozen them. A timer in the node does that too.
func thawResumed(ctx context.Context, n *machine) {
	text, err := n.ReadFile(ctx, pausedFile)
	if err == nil {
		n.frozenAt, _ = time.Parse(time.RFC3339, strings.TrimSpace(string(text))) // zero means unknown
		err = thaw(ctx, n)
	}
	if err != nil {
		slog.Debug("thawing pods", "node", n.Name, "error", err)
	}
}

// renewLease adds a whole second, because client-go compares whole seconds.
func (l *operation) renewLease(ctx context.Context, lease coordinationv1.Lease) error {
	patch := fmt.Appendf(nil, `{"spec": {"renewTime": %q}}`, lease.Spec.RenewTime.Add(time.Second).UTC().Format(metav1.RFC3339Micro))
	_, err := l.cluster.Client.CoordinationV1().Leases(lease.Namespace).Patch(ctx, lease.Name, types.MergePatchType, patch, metav1.PatchOptions{})
	return err
}

// renewHeartbeat changes the Node rather than its Lease. If the node controller wakes up before its
// cache, its attempt to mark the Node as not ready then fails with a conflict.
func (l *operation) renewHeartbeat(ctx context.Context, node corev1.Node) error {
	condition := readiness.NodeCondition(&node)
	if condition.Status == "" {
		return nil
	}
	patch := fmt.Appendf(nil, `{"status": {"conditions": [{"type": "Ready", "lastHeartbeatTime": %q}]}}`, condition.LastHeartbeatTime.Add(time.Second).UTC().Format(time.RFC3339))
	_, err := l.cluster.Client.CoreV1().Nodes().PatchStatus(ctx, node.Name, patch)
	return err
}
