package create

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/snapshot/relocate"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/internal/wait"
	"github.com/kluster-project/kluster/provider"
)

const (
	workloadsLook = 300 * time.Millisecond
	pausePerPod   = 50 * time.Millisecond
	// schedulerPatience is how long a pod that fits no node is waited for; the scheduler tries again
	// within ten seconds of a change.
	schedulerPatience = 15 * time.Second
)

// waitWorkloads returns when the pods that were Ready in the snapshot are so again, and their Services
// lead to them.
func (c *creation) waitWorkloads(ctx context.Context, step status.Step) error {
	var late, homeless []string
	began := time.Now()
	err := cluster.AskUntil(ctx, workloadsLook, func(ctx context.Context) (bool, error) {
		now, unplaced, err := c.lateWorkloads(ctx)
		if err != nil && c.IsDeleted(ctx) {
			return false, err
		}
		if err != nil {
			return false, nil // an API server that restarts is waited for
		}
		late, homeless = now, unplaced
		if all := slices.Concat(late, homeless); len(all) > 0 {
			step.Detail(status.Count(len(all), "pod") + " left; " + all[0])
			wait.For(ctx, min(time.Duration(len(all)-1)*pausePerPod, time.Second)) // they need the processors
		}
		return len(late) == 0 && (len(homeless) == 0 || time.Since(began) > schedulerPatience), nil
	})
	if err != nil {
		return fmt.Errorf("waiting for pods (%s): %w", strings.Join(slices.Concat(late, homeless), "; "), err)
	}
	for _, pod := range homeless {
		c.Note("WARNING: no node fits " + pod)
	}
	return c.waitProxies(ctx)
}

// lateWorkloads names the pods that are not back yet, and those that fit no node.
func (c *creation) lateWorkloads(ctx context.Context) (late, homeless []string, err error) {
	pods, err := c.Client.CoreV1().Pods("").List(ctx, metav1.ListOptions{FieldSelector: "status.phase!=Succeeded,status.phase!=Failed"})
	if err != nil {
		return nil, nil, err
	}
	endpoints, err := c.Client.DiscoveryV1().EndpointSlices("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, nil, err
	}
	was, serving := c.restored.move, sets.New[types.UID]()
	for _, s := range endpoints.Items {
		serving.Insert(relocate.ServingIn(&s)...)
	}
	for _, p := range pods.Items {
		name := p.Namespace + "/" + p.Name + ": "
		switch {
		case !was.Ready.Has(p.UID) || p.DeletionTimestamp != nil:
		case slices.ContainsFunc(p.Status.Conditions, func(is corev1.PodCondition) bool { return is.Reason == corev1.PodReasonUnschedulable }):
			homeless = append(homeless, name+cluster.PodState(&p))
		case !relocate.IsReady(&p):
			late = append(late, name+cluster.PodState(&p))
		case was.Serving.Has(p.UID) && !serving.Has(p.UID):
			late = append(late, name+"not behind its Service yet")
		}
	}
	return late, homeless, nil
}

// proxyScript ends when kube-proxy has no change in its queue, or does not tell. It takes up to a second,
// in which a webhook would not be reached.
const proxyScript = `while ((SECONDS < 10)) && curl -s --noproxy '*' --max-time 5 http://localhost:10249/metrics | awk '
  /^kubeproxy_sync_proxy_rules_last_queued_timestamp_seconds/ { queued[substr($1, 57)] = $2 }
  /^kubeproxy_sync_proxy_rules_last_timestamp_seconds/ { if ($2 + 0 < queued[substr($1, 50)] + 0) behind = 1 }
  END { exit !behind }'; do sleep 0.1; done`

func (c *creation) waitProxies(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, n := range c.Cfg.Nodes {
		group.Go(func() error { return c.RunScript(ctx, c.Nodes[n.Name].ID, proxyScript, provider.Command{}) })
	}
	return group.Wait()
}
