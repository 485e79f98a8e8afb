package kube

import (
	"context"
	"log/slog"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	apiwait "k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/cache"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// minBackoff and maxBackoff bound the delay between list attempts. In a new cluster, lists fail for
// a few seconds until the node gets its RBAC permissions. client-go's default backoff would then
// wait up to 30 seconds.
const (
	minBackoff = 250 * time.Millisecond
	maxBackoff = 2 * time.Second
)

// Objects caches the Kubernetes objects of one type. A cache.Reflector keeps it up to date.
type Objects[T runtime.Object] struct {
	cache.Store
	keep   cache.TransformFunc
	wake   chan<- struct{}
	listed atomic.Bool
	// relisted is true if the current ListAndWatch call has listed the objects successfully.
	relisted atomic.Bool
	// Stop stops the watch and waits for it to exit.
	Stop func()
}

// Follow lists and watches objects until ctx is done or Stop is called. Each object is passed
// through the "keep" function before it is cached. Follow signals the "wake" channel after each
// list and whenever a cached object changes.
func Follow[T runtime.Object](ctx context.Context, source cache.ListerWatcher, keep cache.TransformFunc, wake chan<- struct{}, log *slog.Logger) *Objects[T] {
	ctx, cancel := context.WithCancel(ctx)
	o := &Objects[T]{Store: cache.NewStore(cache.DeletionHandlingMetaNamespaceKeyFunc), keep: keep, wake: wake}
	var running sync.WaitGroup
	running.Go(func() { o.follow(ctx, source, log) })
	o.Stop = func() { cancel(); running.Wait() }
	return o
}

func (o *Objects[T]) follow(ctx context.Context, source cache.ListerWatcher, log *slog.Logger) {
	var kind T
	reflector := cache.NewReflectorWithOptions(source, kind, o, cache.ReflectorOptions{
		Backoff: &apiwait.Backoff{Duration: minBackoff, Factor: 2, Steps: 4, Cap: maxBackoff},
	})
	pace, lastError := wait.Every(minBackoff), ""
	for {
		began := time.Now()
		err := reflector.ListAndWatchWithContext(ctx)
		if o.relisted.Swap(false) && time.Since(began) > time.Second { // healthy for a while: reset the backoff
			pace, lastError = wait.Every(minBackoff), ""
		}
		if err != nil && err.Error() != lastError && ctx.Err() == nil {
			log.Warn("list or watch failed; retrying", "error", err)
			lastError = err.Error()
		}
		if !pace.For(ctx) {
			return
		}
	}
}

// All returns the cached objects and whether the initial list has completed. Callers must not
// modify the objects.
func (o *Objects[T]) All() (all []T, listed bool) {
	listed = o.listed.Load()
	for _, object := range o.List() {
		all = append(all, object.(T))
	}
	return all, listed
}

// Transformer implements cache.TransformingStore.
func (o *Objects[T]) Transformer() cache.TransformFunc { return o.keep }

// Add implements cache.ReflectorStore.
func (o *Objects[T]) Add(object any) error { return o.Update(object) }

// Update implements cache.ReflectorStore.
func (o *Objects[T]) Update(object any) error {
	now, err := o.keep(object)
	if err != nil {
		return err
	}
	before, _, err := o.Get(now)
	if err != nil || reflect.DeepEqual(before, now) {
		return err
	}
	defer wait.Nudge(o.wake)
	return o.Store.Update(now)
}

// Delete implements cache.ReflectorStore.
func (o *Objects[T]) Delete(object any) error {
	defer wait.Nudge(o.wake)
	return o.Store.Delete(object)
}

// Replace implements cache.ReflectorStore.
func (o *Objects[T]) Replace(all []any, version string) error {
	kept := make([]any, len(all))
	for i, object := range all {
		var err error
		if kept[i], err = o.keep(object); err != nil {
			return err
		}
	}
	defer wait.Nudge(o.wake) // even if the list is empty
	defer o.listed.Store(true)
	o.relisted.Store(true)
	return o.Store.Replace(kept, version)
}
