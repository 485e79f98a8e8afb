package prepare

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// history remembers the Jobs and pods that ended during a run. ttlSecondsAfterFinished or a Helm
// hook's delete policy can remove them between two polls.
type history struct {
	mu sync.Mutex
	// These are keyed by "NAMESPACE/NAME".
	deletedJobs  map[string]*unstructured.Unstructured
	finishedPods map[string]*corev1.Pod
}

// watch records from now until stop is called.
func (h *history) watch(ctx context.Context, client dynamic.Interface) (stop func(), err error) {
	h.deletedJobs, h.finishedPods = map[string]*unstructured.Unstructured{}, map[string]*corev1.Pod{}
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	stop = func() {
		cancel()
		watching.Wait()
	}
	for resource, record := range map[schema.GroupVersionResource]recorder{
		batchv1.SchemeGroupVersion.WithResource("jobs"): h.recordJob,
		corev1.SchemeGroupVersion.WithResource("pods"):  h.recordPod,
	} {
		objects := client.Resource(resource)
		w, err := objects.Watch(ctx, metav1.ListOptions{})
		if err != nil {
			stop()
			return nil, fmt.Errorf("watching %s: %w", resource.Resource, err)
		}
		watching.Go(func() {
			version := h.read(ctx, w, "", record)
			for wait.For(ctx, readyPollInterval) {
				if w, err := objects.Watch(ctx, metav1.ListOptions{ResourceVersion: version}); err == nil {
					version = h.read(ctx, w, version, record)
				}
			}
		})
	}
	return stop, nil
}

type recorder func(key string, change watch.EventType, o *unstructured.Unstructured)

// read reads a watch until it ends, and returns the resourceVersion to resume it from.
func (h *history) read(ctx context.Context, w watch.Interface, version string, record recorder) string {
	defer w.Stop()
	defer context.AfterFunc(ctx, w.Stop)()
	for event := range w.ResultChan() {
		o, ok := event.Object.(*unstructured.Unstructured)
		if !ok || event.Type == watch.Error {
			return ""
		}
		version = o.GetResourceVersion()
		h.mu.Lock()
		record(o.GetNamespace()+"/"+o.GetName(), event.Type, o)
		h.mu.Unlock()
	}
	return version
}

func (h *history) recordJob(key string, change watch.EventType, job *unstructured.Unstructured) {
	if change == watch.Deleted {
		h.deletedJobs[key] = job
	}
}

// recordPod skips the pods that reach a final phase only because they are deleted.
func (h *history) recordPod(key string, _ watch.EventType, o *unstructured.Unstructured) {
	var pod corev1.Pod
	if runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &pod) != nil {
		return
	}
	if pod.Status.Phase == corev1.PodSucceeded && pod.Spec.RestartPolicy != corev1.RestartPolicyAlways {
		h.finishedPods[key] = &pod
	}
}

// lastState returns a deleted Job, or nil if its deletion was not seen.
func (h *history) lastState(namespace, name string) *unstructured.Unstructured {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.deletedJobs[namespace+"/"+name]
}

// FinishedPods returns the pods that ran to completion during Run, even if they are gone.
func (j *Job) FinishedPods() []*corev1.Pod {
	var pods []*corev1.Pod
	for _, key := range slices.Sorted(maps.Keys(j.history.finishedPods)) {
		pods = append(pods, j.history.finishedPods[key])
	}
	return pods
}
