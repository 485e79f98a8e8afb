package prepare

import (
	"context"
	"fmt"
	"sync"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// deletedJobs holds the last state of each deleted Job. ttlSecondsAfterFinished can delete a Job
// between two polls, whether it succeeded or failed.
type deletedJobs struct {
	mu     sync.Mutex
	byName map[string]*unstructured.Unstructured
}

// watch records deletions from now until stop is called.
func (d *deletedJobs) watch(ctx context.Context, client dynamic.Interface) (stop func(), err error) {
	d.byName = map[string]*unstructured.Unstructured{}
	ctx, cancel := context.WithCancel(ctx)
	jobs := client.Resource(batchv1.SchemeGroupVersion.WithResource("jobs"))
	w, err := jobs.Watch(ctx, metav1.ListOptions{})
	if err != nil {
		cancel()
		return nil, fmt.Errorf("watching Jobs: %w", err)
	}
	var watching sync.WaitGroup
	watching.Go(func() {
		version := d.record(ctx, w, "")
		for wait.For(ctx, readyPollInterval) {
			if w, err := jobs.Watch(ctx, metav1.ListOptions{ResourceVersion: version}); err == nil {
				version = d.record(ctx, w, version)
			}
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}, nil
}

// record reads a watch until it ends, and returns the resourceVersion to resume it from.
func (d *deletedJobs) record(ctx context.Context, w watch.Interface, version string) string {
	defer w.Stop()
	defer context.AfterFunc(ctx, w.Stop)()
	for event := range w.ResultChan() {
		job, ok := event.Object.(*unstructured.Unstructured)
		if !ok || event.Type == watch.Error {
			return ""
		}
		version = job.GetResourceVersion()
		if event.Type == watch.Deleted {
			d.mu.Lock()
			d.byName[job.GetNamespace()+"/"+job.GetName()] = job
			d.mu.Unlock()
		}
	}
	return version
}

// lastState returns a deleted Job, or nil if its deletion was not seen.
func (d *deletedJobs) lastState(namespace, name string) *unstructured.Unstructured {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.byName[namespace+"/"+name]
}
