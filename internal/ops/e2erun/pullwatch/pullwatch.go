// Package pullwatch follows the pods of Kubernetes specs, to learn which test images they run and which
// the nodes cannot pull.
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

	"github.com/kluster-project/kluster/e2e/evidence"
	"github.com/kluster-project/kluster/internal/base/wait"
)

// maxAttempts is the number of failed pulls after which a pod is ended. The kubelet makes them within a minute.
const maxAttempts = 3

// Watcher follows the pods of one cluster. It is safe for concurrent use.
type Watcher struct {
	client    typedcorev1.CoreV1Interface
	isWatched func(image string) bool
	ignored   sets.Set[types.UID]

	mu      sync.Mutex
	digests map[string]string // of the images that have run
	failing map[container]*failedPull
}

type container struct {
	pod  types.UID
	name string
}

type failedPull struct {
	namespace, image, message string
	attempts                  int
	state                     string // the kubelet's last reason for waiting
}

// New returns a Watcher for the images that a function selects. It ignores all others, because specs also use names that
// are meant to fail.
func New(client typedcorev1.CoreV1Interface, isWatched func(image string) bool) *Watcher {
	return &Watcher{
		client: client, isWatched: isWatched, ignored: sets.New[types.UID](),
		digests: map[string]string{}, failing: map[container]*failedPull{},
	}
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
			w.Observe(ctx, pod)
		}
	}
}

// Observe records a pod's state, and ends the pod if it cannot get an image.
func (w *Watcher) Observe(ctx context.Context, pod *corev1.Pod) {
	if w.ignored.Has(pod.UID) {
		return
	}

	statuses := slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
	for _, spec := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		at := slices.IndexFunc(statuses, func(s corev1.ContainerStatus) bool { return s.Name == spec.Name })
		if at < 0 || !w.isWatched(spec.Image) {
			continue
		}
		if isHopeless := w.record(pod, spec.Image, statuses[at]); isHopeless {
			w.end(ctx, pod)
		}
	}
}

// record reports whether the container's last attempt to pull has just failed.
func (w *Watcher) record(pod *corev1.Pod, image string, status corev1.ContainerStatus) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	key := container{pod.UID, status.Name}
	waiting := status.State.Waiting
	if waiting == nil && status.ImageID != "" {
		w.digests[image] = status.ImageID[strings.LastIndex(status.ImageID, "@")+1:]
		delete(w.failing, key)
	}
	if waiting == nil || (waiting.Reason != "ErrImagePull" && waiting.Reason != "ImagePullBackOff") {
		return false
	}

	pull := w.failing[key]
	if pull == nil {
		pull = &failedPull{namespace: pod.Namespace, image: image, message: waiting.Message}
		w.failing[key] = pull
	}
	isNewAttempt := waiting.Reason == "ErrImagePull" && pull.state != waiting.Reason
	pull.state = waiting.Reason
	if !isNewAttempt {
		return false
	}
	pull.attempts++
	return pull.attempts >= maxAttempts
}

// end marks a spec's pod as failed, so that the spec stops waiting for it. If that does not work, the
// spec runs into its own timeout.
func (w *Watcher) end(ctx context.Context, pod *corev1.Pod) {
	namespace, err := w.client.Namespaces().Get(ctx, pod.Namespace, metav1.GetOptions{})
	if err != nil || namespace.Labels[evidence.RunLabel] == "" {
		return
	}
	const patch = `{"status": {"phase": "Failed", "reason": "ImageUnavailable", "message": "ended by kluster, because an image cannot be pulled"}}`
	_, _ = w.client.Pods(pod.Namespace).Patch(ctx, pod.Name, types.MergePatchType, []byte(patch), metav1.PatchOptions{}, "status")
}

// Unpullable returns an image that a pod in one of the namespaces never got, and the kubelet's message.
func (w *Watcher) Unpullable(namespaces []string) (image, message string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, pull := range w.failing {
		if slices.Contains(namespaces, pull.namespace) && (image == "" || pull.image < image) {
			image = pull.image
			message = pull.message
		}
	}
	return image, message
}

// Digests returns the digest of each image that has run.
func (w *Watcher) Digests() map[string]string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.digests)
}
