package runtimeswap

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
)

// podMetrics holds the names of the metrics that a kubelet has for each pod. Its other metrics appear only
// once they have been used, so they cannot be compared across a restart.
type podMetrics map[string]sets.Set[string]

// podSeries matches a line of Prometheus' text format, and has the metric and the pod as its groups.
var podSeries = regexp.MustCompile(`(?m)^(\w+)\{(?:.*,)?pod="([^"]+)"`)

// readMetrics reads those of the first node that is swapped. It returns none for a kubelet without a server.
func readMetrics(ctx context.Context, c *cluster.Cluster, swaps []*swap) podMetrics {
	s, isDue := xslices.Find(swaps, (*swap).isDue)
	from, isRunning := xslices.Find(c.ControlPlanes(), cluster.Node.IsRunning)
	if !isDue || !isRunning {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.InspectTimeout)
	defer cancel()

	texts := xslices.ParallelMap([]string{"cadvisor", "resource"}, func(endpoint string) string {
		url := "/api/v1/nodes/" + s.node.Name + "/proxy/metrics/" + endpoint
		text, _ := from.Output(ctx, "kubectl", "--kubeconfig", cluster.AdminConf, "get", "--raw", url)
		return text
	})
	if slices.Contains(texts, "") {
		return nil
	}
	return parseMetrics(strings.Join(texts, "\n"))
}

func parseMetrics(text string) podMetrics {
	all := podMetrics{}
	for _, match := range podSeries.FindAllStringSubmatch(text, -1) {
		name, pod := match[1], match[2]
		if all[pod] == nil {
			all[pod] = sets.New[string]()
		}
		all[pod].Insert(name)
	}
	return all
}

// changesTo compares only the pods that stayed on the node, because some metrics depend on a pod's spec.
func (before podMetrics) changesTo(after podMetrics) []string {
	was, now := sets.New[string](), sets.New[string]()
	for pod := range before {
		if after[pod] != nil {
			was = was.Union(before[pod])
			now = now.Union(after[pod])
		}
	}

	var changes []string
	if removed := sets.List(was.Difference(now)); len(removed) > 0 {
		changes = append(changes, "the kubelet's metrics for pods no longer include "+strings.Join(removed, ", "))
	}
	if added := sets.List(now.Difference(was)); len(added) > 0 {
		changes = append(changes, "the kubelet's metrics for pods now include "+strings.Join(added, ", "))
	}
	return changes
}
