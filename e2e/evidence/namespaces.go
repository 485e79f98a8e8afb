package evidence

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/e2e/event"
)

// RunLabel is set on every namespace that the Kubernetes e2e framework creates. Its value
// identifies the suite process.
const RunLabel = "e2e-run"

// namespaces returns the namespaces of a Kubernetes spec, and those to export: all except the ones of
// the specs that run beside it. For any other spec, both are nil.
func (c *Collector) namespaces(ctx context.Context, e event.Event, start time.Time) (own, exported []string) {
	if len(e.Namespaces) == 0 && e.RunID == "" {
		return nil, nil
	}
	own = slices.Clone(e.Namespaces)
	list, err := c.api.Client.CoreV1().Namespaces().List(ctx, metav1.ListOptions{})
	if err != nil { // the export reports that the API server is unavailable
		return own, nil
	}
	if len(own) == 0 {
		own = namespacesOfProcess(list.Items, e.RunID, start)
	}
	slices.Sort(own)
	exported = slices.Clone(own)
	for _, ns := range list.Items {
		if ns.Labels[RunLabel] == "" {
			exported = append(exported, ns.Name)
		}
	}
	return own, exported
}

// namespacesOfProcess returns the namespaces that a test process has created since the spec started.
// If it finds none, as with an unknown start time or clock skew, it returns all of its active ones.
func namespacesOfProcess(list []corev1.Namespace, runID string, start time.Time) []string {
	var since, active []string
	for _, ns := range list {
		if ns.Labels[RunLabel] != runID {
			continue
		}
		// API timestamps have one-second resolution.
		if !start.IsZero() && !ns.CreationTimestamp.Time.Before(start.Truncate(time.Second)) {
			since = append(since, ns.Name)
		}
		if ns.DeletionTimestamp == nil {
			active = append(active, ns.Name)
		}
	}
	if len(since) > 0 {
		return since
	}
	return active
}
