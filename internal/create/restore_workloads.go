package create

import (
	"context"
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/snapshot/relocate"
	"github.com/kluster-project/kluster/provider"
)

const (
	workloadsPollInterval = 200 * time.Millisecond
	// unschedulableTimeout is how long to wait for an unschedulable pod. The scheduler retries
	// within ten seconds of a change.
	unschedulableTimeout = 15 * time.Second
)

// waitWorkloads waits until the pods that were Ready in the snapshot are Ready again and their
// Services route to them.
func (c *creation) waitWorkloads(ctx context.Context, step status.Step) error {
	var now workloads
	began, active := time.Now(), metav1.ListOptions{FieldSelector: "status.phase!=Succeeded,status.phase!=Failed"}
	for pace := wait.Every(workloadsPollInterval); ; pace.For(ctx) {
		err := c.FollowPods(ctx, metav1.NamespaceAll, active, func(pods map[string]*corev1.Pod) (bool, error) {
			if now = c.sortWorkloads(pods); len(now.notReady) == 0 {
				c.dropServing(ctx, now.notServing)
			}
			if all := now.left(); len(all) > 0 {
				step.Detail(status.Count(len(all), "pod") + " left; " + all[0])
			}
			return len(now.notReady) == 0, nil
		})
		if err != nil {
			return fmt.Errorf("waiting for pods (%s): %w", strings.Join(now.left(), "; "), err)
		}
		if len(now.notServing) == 0 && (len(now.unschedulable) == 0 || time.Since(began) > unschedulableTimeout) {
			break
		}
	}
	for _, pod := range now.unschedulable {
		c.Note("WARNING: cannot schedule pod " + pod)
	}
	return c.waitProxies(ctx)
}

// workloads lists the pods that have not recovered yet, each as "name: reason".
type workloads struct {
	notReady, unschedulable []string
	notServing              map[types.UID]string // Ready, but not yet seen in an EndpointSlice
}

// left returns the pods that are still awaited. Pods that only lack endpoints are listed once all
// others are Ready.
func (w workloads) left() []string {
	if len(w.notReady) > 0 {
		return slices.Concat(w.notReady, w.unschedulable)
	}
	return slices.Concat(w.unschedulable, slices.Sorted(maps.Values(w.notServing)))
}

func (c *creation) sortWorkloads(pods map[string]*corev1.Pod) workloads {
	was, now := c.restored.move, workloads{notServing: map[types.UID]string{}}
	for _, name := range slices.Sorted(maps.Keys(pods)) {
		switch p := pods[name]; {
		case !was.Ready.Has(p.UID) || p.DeletionTimestamp != nil:
		case slices.ContainsFunc(p.Status.Conditions, func(is corev1.PodCondition) bool { return is.Reason == corev1.PodReasonUnschedulable }):
			now.unschedulable = append(now.unschedulable, name+": "+cluster.PodState(p))
		case !relocate.IsReady(p):
			now.notReady = append(now.notReady, name+": "+cluster.PodState(p))
		case was.Serving.Has(p.UID):
			now.notServing[p.UID] = name + ": not yet an endpoint of its Service"
		}
	}
	return now
}

// dropServing removes the pods that are Service endpoints from the map.
func (c *creation) dropServing(ctx context.Context, pods map[types.UID]string) {
	endpoints, err := c.Client.DiscoveryV1().EndpointSlices(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return // the API server may be restarting; the caller retries
	}
	for _, s := range endpoints.Items {
		for _, uid := range relocate.ServingIn(&s) {
			delete(pods, uid)
		}
	}
}

//go:embed restore_proxy.sh
var proxyScript string

func (c *creation) waitProxies(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, n := range c.Cfg.Nodes {
		group.Go(func() error { return c.RunScript(ctx, c.Nodes[n.Name].ID, proxyScript, provider.Command{}) })
	}
	return group.Wait()
}
