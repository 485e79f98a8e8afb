package provision

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/condition"
	"github.com/kluster-project/kluster/internal/snapshot/relocate"
	"github.com/kluster-project/kluster/provider"
)

const (
	workloadsPollInterval = 200 * time.Millisecond
	// unschedulableTimeout is how long to wait for an unschedulable pod. It exceeds the ten seconds
	// that the scheduler may take to retry after a change in the cluster.
	unschedulableTimeout = 15 * time.Second
)

// Workloads describes the pods that should run again after a restore or a start.
type Workloads struct {
	// Expected selects the pods to wait for.
	Expected func(*corev1.Pod) bool
	// Serving holds the pods that must also be endpoints of a Service.
	Serving sets.Set[types.UID]
	// BootedAt maps the names of restarted nodes to their boot times. The times help to detect
	// stale data: after a restart, the API server briefly shows the old pod status and endpoints.
	BootedAt map[string]time.Time
}

// WaitWorkloads waits until the expected pods are Ready and those in w.Serving are Service
// endpoints. An unschedulable pod causes a warning, not an error.
func (b *API) WaitWorkloads(ctx context.Context, step status.Step, w Workloads) error {
	var now pendingPods
	began, active := time.Now(), metav1.ListOptions{FieldSelector: "status.phase!=Succeeded,status.phase!=Failed"}
	for pace := wait.Every(workloadsPollInterval); ; {
		err := b.FollowPods(ctx, metav1.NamespaceAll, active, func(pods map[string]*corev1.Pod) (bool, error) {
			if now = w.pending(pods); len(now.notReady) == 0 {
				b.dropServing(ctx, w, now.notServing)
			}
			if all := now.reasons(); len(all) > 0 {
				step.Detail(status.Count(len(all), "pod") + " left; " + all[0])
			}
			return len(now.notReady) == 0, nil
		})
		if err == nil && len(now.notServing) == 0 && (len(now.unschedulable) == 0 || time.Since(began) > unschedulableTimeout) {
			break
		}
		if err == nil && !pace.For(ctx) {
			err = context.Cause(ctx)
		}
		if err != nil {
			return fmt.Errorf("%w: %s", err, cmp.Or(strings.Join(now.reasons(), "; "), "cannot list pods"))
		}
	}
	for _, pod := range now.unschedulable {
		b.Note("WARNING: cannot schedule pod " + pod)
	}
	return nil
}

// pendingPods holds the pods that have not recovered yet.
type pendingPods struct {
	notReady, unschedulable []string                  // each as "name: reason"
	notServing              map[types.UID]*corev1.Pod // Ready, but not yet seen in an EndpointSlice
}

// reasons returns a "name: reason" line for each pending pod. Missing Service endpoints are
// reported only after all schedulable pods are Ready.
func (p pendingPods) reasons() []string {
	if len(p.notReady) > 0 {
		return slices.Concat(p.notReady, p.unschedulable)
	}
	var notServing []string
	for _, pod := range p.notServing {
		notServing = append(notServing, pod.Namespace+"/"+pod.Name+": not yet an endpoint of its Service")
	}
	slices.Sort(notServing)
	return slices.Concat(p.unschedulable, notServing)
}

func (w Workloads) pending(pods map[string]*corev1.Pod) pendingPods {
	now := pendingPods{notServing: map[types.UID]*corev1.Pod{}}
	for _, name := range slices.Sorted(maps.Keys(pods)) {
		switch p := pods[name]; {
		case !w.Expected(p) || p.DeletionTimestamp != nil:
		case slices.ContainsFunc(p.Status.Conditions, func(is corev1.PodCondition) bool { return is.Reason == corev1.PodReasonUnschedulable }):
			now.unschedulable = append(now.unschedulable, name+": "+apicall.PodState(p))
		case w.isStale(p):
			now.notReady = append(now.notReady, name+": not restarted yet")
		case !condition.PodReady(p):
			now.notReady = append(now.notReady, name+": "+apicall.PodState(p))
		case w.Serving.Has(p.UID):
			now.notServing[p.UID] = p
		}
	}
	return now
}

// isStale reports whether a pod's status predates the boot of its node.
func (w Workloads) isStale(p *corev1.Pod) bool {
	return slices.ContainsFunc(p.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.State.Running != nil && c.State.Running.StartedAt.Time.Before(w.BootedAt[p.Spec.NodeName])
	})
}

// dropServing deletes from the map each pod that is already a Service endpoint. If the pod's node
// was restarted, an endpoint counts only if it has the pod's current address.
func (b *API) dropServing(ctx context.Context, w Workloads, pods map[types.UID]*corev1.Pod) {
	endpoints, err := b.Client.DiscoveryV1().EndpointSlices(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return // the API server may be restarting; the caller retries
	}
	for _, s := range endpoints.Items {
		for _, uid := range relocate.ServingIn(&s) {
			if p := pods[uid]; p != nil && (w.BootedAt[p.Spec.NodeName].IsZero() || listsAddress(&s, p)) {
				delete(pods, uid)
			}
		}
	}
}

func listsAddress(s *discoveryv1.EndpointSlice, p *corev1.Pod) bool {
	return slices.ContainsFunc(s.Endpoints, func(e discoveryv1.Endpoint) bool {
		return e.TargetRef != nil && e.TargetRef.UID == p.UID &&
			slices.ContainsFunc(p.Status.PodIPs, func(ip corev1.PodIP) bool { return slices.Contains(e.Addresses, ip.IP) })
	})
}

//go:embed proxy.sh
var proxyScript string

// WaitProxies waits for kube-proxy on the batch's nodes.
func (b *Batch) WaitProxies(ctx context.Context) error {
	return WaitProxies(ctx, b.Provider, slices.Collect(maps.Values(b.Nodes)))
}

// WaitProxies waits until kube-proxy on each node has applied the current endpoints.
func WaitProxies(ctx context.Context, p provider.Provider, machines []provider.Node) error {
	nodes := slices.DeleteFunc(slices.Clone(machines), cluster.IsLoadBalancer)
	return xslices.Parallel(ctx, nodes, func(ctx context.Context, n provider.Node) error {
		return innode.Script(ctx, p, n.ID, proxyScript, provider.Command{})
	})
}
