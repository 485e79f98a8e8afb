package logdump

import (
	"context"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"
	"k8s.io/klog/v2"

	"github.com/kluster-project/kluster/internal/base/redact"
	"github.com/kluster-project/kluster/internal/base/wait"
)

// Withheld replaces a text while the values of the Secrets are unknown.
const Withheld = "(left out, because kluster could not read the Secrets whose values it may hold)\n"

// SecretWatcher remembers every value that a cluster's Secrets have while it runs, so it also hides old
// values, and needs no API server then. It is safe for concurrent use.
type SecretWatcher struct {
	// api is nil if the user may read no Secrets.
	api  corev1client.SecretInterface
	stop func()

	mu       sync.Mutex
	seen     sets.Set[string] // UID and resourceVersion
	known    known
	isListed bool
	redactor *redact.Redactor // nil if known has changed
}

// WatchSecrets watches the Secrets of all namespaces or, if that is forbidden, of the given one. The
// watcher is never nil, and runs until Stop. The error is that of its first list.
func WatchSecrets(ctx context.Context, client corev1client.SecretsGetter, namespace string) (*SecretWatcher, error) {
	w := &SecretWatcher{api: client.Secrets(metav1.NamespaceAll), seen: sets.New[string](), stop: func() {}}
	from, err := w.list(ctx)
	if apierrors.IsForbidden(err) {
		w.api = client.Secrets(namespace)
		from, err = w.list(ctx)
	}
	if apierrors.IsForbidden(err) { // then the specs cannot read them either
		w.api = nil
		w.isListed = true
		return w, nil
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
func (w *SecretWatcher) Stop() { w.stop() }

// CatchUp lists the Secrets again, in case the watch lags behind. It ignores an unavailable API server.
func (w *SecretWatcher) CatchUp(ctx context.Context) {
	if w.api == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), firstSecretsTimeout)
	defer cancel()
	_, _ = w.list(ctx)
}

// Text returns a text without secrets, or Withheld if the Secrets have never been listed.
func (w *SecretWatcher) Text(text []byte) []byte {
	w.mu.Lock()
	if w.redactor == nil {
		w.redactor = redact.New(w.known.secrets, w.known.names)
	}
	redactor, isListed := w.redactor, w.isListed
	w.mu.Unlock()

	if !isListed && len(text) > 0 {
		return []byte(Withheld)
	}
	return redactor.Text(text)
}

// addTo gives an export the values that the watcher has seen. w may be nil.
func (w *SecretWatcher) addTo(k *known) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	k.secrets = slices.Concat(k.secrets, w.known.secrets)
	k.names = slices.Concat(k.names, w.known.names)
}

// follow watches from a resourceVersion, and lists again whenever that has expired.
func (w *SecretWatcher) follow(ctx context.Context, from string) {
	for {
		events, err := watchtools.NewRetryWatcherWithContext(ctx, from, &cache.ListWatch{WatchFuncWithContext: w.api.Watch})
		if err == nil {
			for event := range events.ResultChan() {
				if secret, isSecret := event.Object.(*corev1.Secret); isSecret {
					w.add(*secret)
				}
			}
		}
		if !wait.For(ctx, time.Second) {
			return
		}
		from, _ = w.list(ctx)
	}
}

// list returns the resourceVersion from which to watch.
func (w *SecretWatcher) list(ctx context.Context) (from string, err error) {
	err = within(ctx, requestTimeout, func(ctx context.Context) error {
		list, err := w.api.List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		w.add(list.Items...)
		from = list.ResourceVersion
		return nil
	})

	w.mu.Lock()
	defer w.mu.Unlock()
	w.isListed = w.isListed || err == nil
	return from, err
}

func (w *SecretWatcher) add(secrets ...corev1.Secret) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, secret := range secrets {
		if version := string(secret.UID) + secret.ResourceVersion; !w.seen.Has(version) {
			w.seen.Insert(version)
			w.known.addSecrets(secret)
			w.redactor = nil
		}
	}
}
