package workload

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

func TestTheStepOfAPod(t *testing.T) {
	began := time.Date(2027, 1, 10, 12, 0, 0, 0, time.UTC)
	for _, tt := range []struct {
		name, node string
		hasHook    bool
		reasons    []string
		want       string
		wantQuoted []string
	}{
		{name: "no node", reasons: []string{"FailedScheduling"}, want: "the scheduler", wantQuoted: []string{"FailedScheduling"}},
		{
			name: "a mount", node: "c-1", reasons: []string{"FailedScheduling", "Scheduled", "FailedMount"},
			want: "its volumes", wantQuoted: []string{"Scheduled", "FailedMount"},
		},
		{
			name: "a hook", node: "c-1", hasHook: true, reasons: []string{"FailedScheduling", "Scheduled", "FailedMount", "Pulled", "Started"},
			want: "the postStart hook of container web", wantQuoted: []string{"Started"},
		},
		{name: "before the hook", node: "c-1", hasHook: true, reasons: []string{"Pulling"}, want: "pulling", wantQuoted: []string{"Pulling"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			pod := podOf("web", waiting("ContainerCreating"))
			pod.Spec.NodeName, pod.Status.Phase = tt.node, corev1.PodPending
			if tt.hasHook {
				pod.Spec.Containers[0].Lifecycle = &corev1.Lifecycle{PostStart: &corev1.LifecycleHandler{}}
			}
			var events []corev1.Event
			for i, reason := range tt.reasons {
				events = append(events, corev1.Event{
					InvolvedObject: corev1.ObjectReference{UID: pod.UID, FieldPath: "spec.containers{web}"},
					Reason:         reason, LastTimestamp: metav1.NewTime(began.Add(time.Duration(i) * time.Second)),
				})
			}

			got := stepOf(pod, events)

			quoted := xslices.Map(got.events, func(e corev1.Event) string { return e.Reason })
			if !strings.Contains(got.text, tt.want) || !slices.Equal(quoted, tt.wantQuoted) {
				t.Errorf("got %q with the events %q, want %q with %q", got.text, quoted, tt.want, tt.wantQuoted)
			}
		})
	}
}
