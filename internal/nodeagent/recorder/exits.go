package recorder

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/kluster-project/kluster/internal/nodeagent/kube"
	"github.com/kluster-project/kluster/internal/spec/history"
)

// maxRemembered limits the memory for exits that were recorded. Readers ignore duplicates.
const maxRemembered = 4096

// RecordExits records the exits of containers until ctx is done. A pod's status shows only the last
// one, and only while the pod exists.
func (s *Store) RecordExits(ctx context.Context, pods cache.ListerWatcher) {
	recorded := map[string]bool{}
	observe := func(object any) (any, error) {
		pod, ok := object.(*corev1.Pod)
		if !ok {
			return object, nil
		}
		if len(recorded) > maxRemembered {
			clear(recorded)
		}
		for _, exit := range history.ExitsOf(pod) {
			if !recorded[exit.ID] {
				recorded[exit.ID] = true
				s.add(history.Entry{Exit: &exit})
			}
		}
		return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name}}, nil
	}
	following := kube.Follow[*corev1.Pod](ctx, pods, observe, nil, s.log)
	defer following.Stop()
	<-ctx.Done()
}
