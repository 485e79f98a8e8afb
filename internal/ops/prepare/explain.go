package prepare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/kube/apicall"
)

const (
	explainTimeout = 15 * time.Second
	maxEvents      = 10 // per object
)

// forExplaining returns a context for diagnosing a failure, even after ctx has timed out. If ctx
// was canceled instead (Ctrl-C), the new context is canceled too.
func forExplaining(ctx context.Context) (context.Context, context.CancelFunc) {
	if !errors.Is(ctx.Err(), context.Canceled) {
		ctx = context.WithoutCancel(ctx)
	}
	return context.WithTimeout(ctx, explainTimeout)
}

// explain describes the objects that exist but are not ready. It returns nil if there are none.
func (r *run) explain(ctx context.Context, objects []object, check checker) error {
	ctx, cancel := forExplaining(ctx)
	defer cancel()
	return r.describe(ctx, slices.DeleteFunc(unready(ctx, objects, check), func(s state) bool { return s.live == nil }))
}

// describe returns an error that says why each object is not ready and lists its pods and events.
func (r *run) describe(ctx context.Context, states []state) error {
	var errs []error
	for _, s := range states {
		verb := "is not ready"
		if s.failed {
			verb = "failed"
		}
		pods, related := r.podsOf(ctx, s.live)
		lines := slices.Concat([]string{fmt.Sprintf("%s %s: %s", s.object, verb, s.why)}, pods, r.events(ctx, s.live.GetNamespace(), related))
		errs = append(errs, errors.New(strings.Join(lines, "\n  ")))
	}
	return errors.Join(errs...)
}

// podsOf returns a status line for each pod of a workload, and the UIDs of the workload, its pods
// and its ReplicaSets. ReplicaSets are included because their events explain failed pod creations.
func (r *run) podsOf(ctx context.Context, o *unstructured.Unstructured) (lines []string, related sets.Set[types.UID]) {
	related = sets.New(o.GetUID())
	fields, found, _ := unstructured.NestedMap(o.Object, "spec", "selector")
	var selector metav1.LabelSelector
	if !found || runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &selector) != nil {
		return nil, related
	}
	selected := metav1.ListOptions{LabelSelector: metav1.FormatLabelSelector(&selector)}
	if list, err := r.Client.AppsV1().ReplicaSets(o.GetNamespace()).List(ctx, selected); err == nil {
		for _, set := range list.Items {
			related.Insert(set.UID)
		}
	}
	if list, err := r.Client.CoreV1().Pods(o.GetNamespace()).List(ctx, selected); err == nil {
		for _, pod := range list.Items {
			related.Insert(pod.UID)
			lines = append(lines, "pod "+pod.Name+": "+apicall.PodState(&pod))
		}
	}
	return lines, related
}

// events returns the latest events of the given objects, oldest first.
func (r *run) events(ctx context.Context, namespace string, of sets.Set[types.UID]) (lines []string) {
	list, err := r.Client.CoreV1().Events(namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return []string{"listing events: " + err.Error()}
	}
	events := slices.DeleteFunc(list.Items, func(e corev1.Event) bool { return !of.Has(e.InvolvedObject.UID) })
	slices.SortStableFunc(events, func(a, b corev1.Event) int { return lastSeen(a).Compare(lastSeen(b)) })
	for _, e := range events[max(len(events)-maxEvents, 0):] {
		lines = append(lines, fmt.Sprintf("event: %s %s %s/%s: %s", e.Type, e.Reason, e.InvolvedObject.Kind, e.InvolvedObject.Name, e.Message))
	}
	return lines
}

func lastSeen(e corev1.Event) time.Time {
	if e.LastTimestamp.IsZero() { // written through the events.k8s.io API
		return e.EventTime.Time
	}
	return e.LastTimestamp.Time
}
