package secretindex

import (
	"context"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"
	"k8s.io/klog/v2"

	"github.com/kluster-project/kluster/internal/base/wait"
)

const (
	listTimeout = 15 * time.Second
	// catchUpTimeout is short, because a result waits for it, and the watch has most likely delivered.
	catchUpTimeout = 5 * time.Second
)

// Watcher is an index that follows the API. It works on any cluster, and with any encryption.
type Watcher struct {
	*Index

	// api is nil if there are no Secrets that the user may read.
	api  corev1client.SecretInterface
	stop func()
}

// WithoutAPI returns the watcher of a suite that can read no Secrets.
func WithoutAPI() *Watcher { return &Watcher{Index: Empty(), stop: func() {}} }

// Watch watches the Secrets of all namespaces or, if that is forbidden, of the given one. The
// watcher is never nil, and runs until Stop. The error is that of its first list.
func Watch(ctx context.Context, client corev1client.SecretsGetter, namespace string) (*Watcher, error) {
	w := &Watcher{Index: New(), api: client.Secrets(metav1.NamespaceAll)}
	from, err := w.listWithin(ctx, listTimeout)
	if apierrors.IsForbidden(err) {
		w.api = client.Secrets(namespace)
		from, err = w.listWithin(ctx, listTimeout)
	}
	if apierrors.IsForbidden(err) { // then the specs cannot read them either
		return WithoutAPI(), nil
	}

	// Specs still clean up after an interrupt.
	ctx, cancel := context.WithCancel(klog.NewContext(context.WithoutCancel(ctx), klog.Logger{}))
	var following sync.WaitGroup
	following.Go(func() { w.follow(ctx, from) })
	w.stop = func() {
		cancel()
		following.Wait()
	}
	return w, err
}

// Stop ends the watch. The watcher still hides the values that it has seen.
func (w *Watcher) Stop() { w.stop() }

// CatchUp lists the Secrets again, in case the watch lags behind. It ignores an unavailable API server.
func (w *Watcher) CatchUp(ctx context.Context) {
	if w.api != nil {
		_, _ = w.listWithin(context.WithoutCancel(ctx), catchUpTimeout)
	}
}

// follow watches from a resourceVersion, and lists again whenever that has expired.
func (w *Watcher) follow(ctx context.Context, from string) {
	for {
		events, err := watchtools.NewRetryWatcherWithContext(ctx, from, &cache.ListWatch{WatchFuncWithContext: w.api.Watch})
		if err == nil {
			for event := range events.ResultChan() {
				if secret, isSecret := event.Object.(*corev1.Secret); isSecret {
					w.add(secret)
				}
			}
		}
		if !wait.For(ctx, time.Second) {
			return
		}
		from, _ = w.listWithin(ctx, listTimeout)
	}
}

func (w *Watcher) listWithin(ctx context.Context, timeout time.Duration) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return w.List(ctx, w.api)
}
