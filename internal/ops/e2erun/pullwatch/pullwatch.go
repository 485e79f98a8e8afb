// Package pullwatch follows the pods of Kubernetes specs, to learn which test images they run. It only reads.
package pullwatch

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// Watcher follows the pods of one cluster. It is safe for concurrent use.
type Watcher struct {
	client    typedcorev1.CoreV1Interface
	isWatched func(image string) bool
	ignored   sets.Set[types.UID]

	mu      sync.Mutex
	digests map[string]string // of the images that have run
}

// New returns a Watcher for the images that a function selects.
func New(client typedcorev1.CoreV1Interface, isWatched func(image string) bool) *Watcher {
	return &Watcher{client: client, isWatched: isWatched, ignored: sets.New[types.UID](), digests: map[string]string{}}
}

// IgnoreExisting excludes the pods that exist now, such as those of an earlier run that are still
// terminating. Call it before Run, and before the specs start.
func (w *Watcher) IgnoreExisting(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	pods, err := w.client.Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("listing pods: %w", err)
	}
	for _, pod := range pods.Items {
		w.ignored.Insert(pod.UID)
	}
	return nil
}

// Run follows the pods until ctx is done.
func (w *Watcher) Run(ctx context.Context) {
	for ctx.Err() == nil {
		w.follow(ctx)
		wait.For(ctx, time.Second)
	}
}

func (w *Watcher) follow(ctx context.Context) {
	changes, err := w.client.Pods(metav1.NamespaceAll).Watch(ctx, metav1.ListOptions{})
	if err != nil {
		return // the run's monitor reports outages
	}
	defer changes.Stop()
	for change := range changes.ResultChan() {
		if pod, ok := change.Object.(*corev1.Pod); ok {
			w.Observe(pod)
		}
	}
}

// Observe records the images of a pod's containers that have started.
func (w *Watcher) Observe(pod *corev1.Pod) {
	if w.ignored.Has(pod.UID) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()

	statuses := slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
	for _, spec := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		at := slices.IndexFunc(statuses, func(s corev1.ContainerStatus) bool { return s.Name == spec.Name })
		if at < 0 || !w.isWatched(spec.Image) {
			continue
		}
		if status := statuses[at]; status.State.Waiting == nil && status.ImageID != "" {
			w.digests[spec.Image] = status.ImageID[strings.LastIndex(status.ImageID, "@")+1:]
		}
	}
}

// Digests returns the digest of each image that has run.
func (w *Watcher) Digests() map[string]string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.digests)
}
