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

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/snapshot/relocate"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/internal/wait"
	"github.com/kluster-project/kluster/provider"
)

const (
	workloadsLook = 200 * time.Millisecond
	// schedulerPatience is how long a pod that fits no node is waited for; the scheduler tries again
	// within ten seconds of a change.
	schedulerPatience = 15 * time.Second
)

// waitWorkloads returns when the pods that were Ready in the snapshot are so again, and their Services
// lead to them.
func (c *creation) waitWorkloads(ctx context.Context, step status.Step) error {
	var now workloads
	began, unended := time.Now(), metav1.ListOptions{FieldSelector: "status.phase!=Succeeded,status.phase!=Failed"}
	for pace := wait.Every(workloadsLook); ; pace.For(ctx) {
		err := c.FollowPods(ctx, metav1.NamespaceAll, unended, func(pods map[string]*corev1.Pod) (bool, error) {
			if now = c.sortWorkloads(pods); len(now.late) == 0 {
				c.findServing(ctx, now.unserving)
			}
			if all := now.left(); len(all) > 0 {
				step.Detail(status.Count(len(all), "pod") + " left; " + all[0])
			}
			return len(now.late) == 0, nil
		})
		if err != nil {
			return fmt.Errorf("waiting for pods (%s): %w", strings.Join(now.left(), "; "), err)
		}
		if len(now.unserving) == 0 && (len(now.homeless) == 0 || time.Since(began) > schedulerPatience) {
			break
		}
	}
	for _, pod := range now.homeless {
		c.Note("WARNING: no node fits " + pod)
	}
	return c.waitProxies(ctx)
}

// workloads are the pods that are not back yet, each as its name and why.
type workloads struct {
	late, homeless []string             // the latter fit no node
	unserving      map[types.UID]string // Ready, and not known to be behind their Service
}

// left names what is waited for; Services come last.
func (w workloads) left() []string {
	if len(w.late) > 0 {
		return slices.Concat(w.late, w.homeless)
	}
	return slices.Concat(w.homeless, slices.Sorted(maps.Values(w.unserving)))
}

func (c *creation) sortWorkloads(pods map[string]*corev1.Pod) workloads {
	was, now := c.restored.move, workloads{unserving: map[types.UID]string{}}
	for _, name := range slices.Sorted(maps.Keys(pods)) {
		switch p := pods[name]; {
		case !was.Ready.Has(p.UID) || p.DeletionTimestamp != nil:
		case slices.ContainsFunc(p.Status.Conditions, func(is corev1.PodCondition) bool { return is.Reason == corev1.PodReasonUnschedulable }):
			now.homeless = append(now.homeless, name+": "+cluster.PodState(p))
		case !relocate.IsReady(p):
			now.late = append(now.late, name+": "+cluster.PodState(p))
		case was.Serving.Has(p.UID):
			now.unserving[p.UID] = name + ": not behind its Service yet"
		}
	}
	return now
}

// findServing takes those out of pods that a Service leads to.
func (c *creation) findServing(ctx context.Context, pods map[types.UID]string) {
	endpoints, err := c.Client.DiscoveryV1().EndpointSlices(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return // an API server that restarts is waited for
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
