package watch

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/kube/readiness"
)

// nodeTracker tracks each node from the time that it is first Ready. It ignores nodes without a
// kubelet, because some specs create fake nodes, mark them Ready and delete them.
type nodeTracker struct {
	Options
	*reporter
	nodes map[string]*nodeState
	// heartbeat returns a message suffix with the time of a node's last heartbeat, or "" if unknown.
	heartbeat func(node string) string
	// connectionDropped is called when a watch is closed before its timeout.
	connectionDropped func(at time.Time)
}

type nodeState struct {
	since time.Time // when the node stopped being Ready; zero while Ready
	why   string
	gone  bool
}

// followNodes reports the periods in which nodes were not Ready.
func followNodes(ctx context.Context, client kubernetes.Interface, a *api) {
	w := &nodeTracker{
		Options: a.Options, reporter: a.reporter, nodes: map[string]*nodeState{}, connectionDropped: a.connectionDropped,
		heartbeat: func(node string) string { return lastHeartbeat(ctx, client, node) },
	}
	for ctx.Err() == nil {
		w.follow(ctx, client)
		wait.For(ctx, pollInterval)
	}
	w.end(time.Now())
}

// follow lists the nodes and then watches them until the watch ends.
func (w *nodeTracker) follow(ctx context.Context, client kubernetes.Interface) {
	listing, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	list, err := client.CoreV1().Nodes().List(listing, metav1.ListOptions{})
	if err != nil {
		return // api.follow reports API server outages
	}
	w.resync(list.Items, time.Now())
	expiry := time.Now().Add(watchTimeout)
	options := metav1.ListOptions{ResourceVersion: list.ResourceVersion, TimeoutSeconds: new(int64(watchTimeout.Seconds()))}
	changes, err := client.CoreV1().Nodes().Watch(ctx, options)
	if err != nil {
		return
	}
	defer changes.Stop()
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			w.overdue(time.Now())
		case e, ok := <-changes.ResultChan():
			if !ok && ctx.Err() == nil && time.Now().Before(expiry) {
				w.connectionDropped(time.Now())
			}
			if !ok || !w.change(e, time.Now()) {
				return
			}
		}
	}
}

// resync updates the tracked state from a full node list.
func (w *nodeTracker) resync(nodes []corev1.Node, now time.Time) {
	for i := range nodes {
		w.update(&nodes[i], now)
	}
	for name := range w.nodes {
		if !slices.ContainsFunc(nodes, func(n corev1.Node) bool { return n.Name == name }) {
			w.remove(name, now)
		}
	}
}

// change applies a watch event and reports whether the watch can continue.
func (w *nodeTracker) change(e watch.Event, now time.Time) bool {
	n, ok := e.Object.(*corev1.Node)
	if !ok {
		return false
	}
	if e.Type == watch.Deleted {
		w.remove(n.Name, now)
	} else {
		w.update(n, now)
	}
	return true
}

func (w *nodeTracker) update(n *corev1.Node, now time.Time) {
	ready := readiness.NodeSaysReady(n)
	s := w.nodes[n.Name]
	switch {
	case s == nil && ready && n.Status.NodeInfo.KubeletVersion != "":
		w.nodes[n.Name] = &nodeState{}
	case s == nil:
	case ready && !s.since.IsZero():
		w.over(n.Name, s, now, true)
		*s = nodeState{}
	case !ready && s.since.IsZero():
		*s = nodeState{since: now, why: readiness.NodeReason(n)}
		if readiness.NodeCondition(n).Status == corev1.ConditionUnknown { // the node may have died up to a minute ago
			s.why += w.heartbeat(n.Name)
		}
	}
}

func (w *nodeTracker) remove(name string, now time.Time) {
	if s := w.nodes[name]; s != nil && s.since.IsZero() {
		*s = nodeState{since: now, gone: true}
	}
}

// overdue calls Options.Lost if AllNodes is set and a node has been unready for LostAfter.
func (w *nodeTracker) overdue(now time.Time) {
	for _, name := range slices.Sorted(maps.Keys(w.nodes)) {
		s := w.nodes[name]
		if gone := now.Sub(s.since); w.AllNodes && !s.since.IsZero() && !s.gone && gone >= w.LostAfter {
			w.Lost(fmt.Errorf("node %s of cluster %s has not been Ready since %s (%s): %s", name, w.Cluster, clock(s.since), status.Short(gone), s.why))
		}
	}
}

// end reports the outages that are still ongoing.
func (w *nodeTracker) end(now time.Time) {
	for _, name := range slices.Sorted(maps.Keys(w.nodes)) {
		if s := w.nodes[name]; !s.since.IsZero() {
			w.over(name, s, now, false)
		}
	}
}

func (w *nodeTracker) over(name string, s *nodeState, now time.Time, over bool) {
	what := "node " + name + " was not Ready"
	if s.gone {
		what = "node " + name + " was missing from the API"
	}
	w.reportOutage(what, s.why, s.since, now, over)
}

// lastHeartbeat describes when the node's lease was last renewed. A running kubelet renews it every
// ten seconds.
func lastHeartbeat(ctx context.Context, client kubernetes.Interface, node string) string {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	lease, err := client.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, node, metav1.GetOptions{})
	if err != nil || lease.Spec.RenewTime == nil {
		return ""
	}
	return " Last heartbeat at " + clock(lease.Spec.RenewTime.Time) + "."
}
