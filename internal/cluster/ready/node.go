package ready

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Expectation is what a command expects of a node beyond being Ready. Its times are on the host's clock.
type Expectation struct {
	// Started is when the kubelet was started. An older status does not count.
	Started time.Time
	// Resumed is when a kubelet continued that may take minutes to post an unchanged status. Its Lease counts instead.
	Resumed time.Time
	// Differs, if set, describes how the node's software differs from the expected one, or returns "".
	Differs func(corev1.NodeSystemInfo) string
}

// Node is met if a node accepts pods. Without a pod network, it is enough that its kubelet reports.
func Node(c *cluster.Cluster, n cluster.Node, want Expectation) Condition {
	return Condition{Kind: KindNode, Subject: n.Name, Check: func(ctx context.Context) error {
		object, err := c.Client.CoreV1().Nodes().Get(ctx, n.Name, metav1.GetOptions{})
		if err == nil {
			err = want.check(ctx, c, object)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", n.Name, err)
		}

		why := readiness.NodeNotReady(object)
		if why == "" || readiness.NodeCondition(object).Status == corev1.ConditionFalse && LacksPodNetwork(ctx, n) {
			return nil
		}
		return fmt.Errorf("%s: %s", n.Name, why)
	}}
}

var errNotReported = errors.New("the kubelet has not reported yet")

func (want Expectation) check(ctx context.Context, c *cluster.Cluster, node *corev1.Node) error {
	if want.Differs != nil {
		if why := want.Differs(node.Status.NodeInfo); why != "" {
			return errors.New(why)
		}
	}
	switch {
	case !want.Resumed.IsZero():
		return checkRenewed(ctx, c, node.Name, provider.NodeTime(ctx, c.Provider, want.Resumed))
	case !want.Started.IsZero():
		return checkReported(ctx, c, node, provider.NodeTime(ctx, c.Provider, want.Started))
	}
	return nil
}

// checkReported checks that the kubelet has posted the node's status after the given time. A status has whole
// seconds, and a node can boot in less. Within that second, the Lease decides.
func checkReported(ctx context.Context, c *cluster.Cluster, node *corev1.Node, since time.Time) error {
	heartbeat := readiness.NodeCondition(node).LastHeartbeatTime.Truncate(time.Second)
	if heartbeat.Equal(since.Truncate(time.Second)) {
		return checkRenewed(ctx, c, node.Name, since)
	}
	if heartbeat.Before(since) {
		return errNotReported
	}
	return nil
}

func checkRenewed(ctx context.Context, c *cluster.Cluster, name string, since time.Time) error {
	lease, err := c.Client.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	if !readiness.RenewedSince(lease, since) {
		return errNotReported
	}
	return nil
}

// cniConfigDir is where every pod network puts its configuration.
const cniConfigDir = "/etc/cni/net.d"

// LacksPodNetwork reports whether a node was created without a pod network, and the user has installed none.
func LacksPodNetwork(ctx context.Context, n cluster.Node) bool {
	conf, err := n.Config(ctx)
	if err != nil || conf.CNI != nodespec.NoNetwork {
		return false
	}
	files, err := n.ReadTree(ctx, cniConfigDir)
	if err != nil {
		return errors.Is(err, provider.ErrNotFound)
	}
	return !slices.ContainsFunc(files, func(f nodespec.File) bool {
		return slices.Contains([]string{".conf", ".conflist", ".json"}, path.Ext(f.Path))
	})
}

// onReadyNode returns a condition that needs a Ready node. Another condition reports a node that is not.
func onReadyNode(c *cluster.Cluster, kind Kind, n cluster.Node, check func(context.Context, *corev1.Node) error) Condition {
	return Condition{Kind: kind, Subject: n.Name, Check: func(ctx context.Context) error {
		object, err := c.Client.CoreV1().Nodes().Get(ctx, n.Name, metav1.GetOptions{})
		if err != nil {
			return apicall.Ignore(err, apierrors.IsNotFound)
		}
		if !readiness.NodeSaysReady(object) {
			return nil
		}
		return check(ctx, object)
	}}
}
