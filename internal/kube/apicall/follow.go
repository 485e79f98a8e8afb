package apicall

import (
	"context"
	"path"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// FollowNodes calls done(nodes) whenever a Node changes. The map holds all Nodes, keyed by name.
// FollowNodes stops when the callback returns true or a permanent error.
func FollowNodes(ctx context.Context, client kubernetes.Interface, done func(map[string]*corev1.Node) (bool, error)) error {
	return wait.Poll(ctx, wait.EveryExpensive(PollEvery), follow(client.CoreV1().Nodes(), metav1.ListOptions{}, done))
}

// FollowPods is like FollowNodes, but watches the pods that the list options select. The map keys
// are "namespace/name".
func FollowPods(
	ctx context.Context, client kubernetes.Interface, namespace string, which metav1.ListOptions,
	done func(map[string]*corev1.Pod) (bool, error),
) error {
	return wait.Poll(ctx, wait.EveryExpensive(PollEvery), follow(client.CoreV1().Pods(namespace), which, done))
}

type objectList interface {
	runtime.Object
	metav1.ListInterface
}

type watchable[L objectList] interface {
	List(context.Context, metav1.ListOptions) (L, error)
	Watch(context.Context, metav1.ListOptions) (watch.Interface, error)
}

// follow returns a condition function for Poll that lists objects and then watches them. It uses a
// watch because polling lags by up to two seconds on a busy host. It does not use an informer,
// because an informer's backoff causes even longer delays.
func follow[O metav1.Object, L objectList](api watchable[L], which metav1.ListOptions, done func(map[string]O) (bool, error)) func(context.Context) (bool, error) {
	return func(ctx context.Context) (bool, error) {
		list, err := api.List(ctx, which)
		if err != nil {
			return false, nil // the API server may be restarting; Poll retries
		}
		all := objects[O]{}
		if err := meta.EachListItem(list, func(o runtime.Object) error { all.apply(watch.Event{Object: o}); return nil }); err != nil {
			return false, err
		}
		if ok, err := done(all); ok || err != nil {
			return ok, Permanent(err)
		}
		since := which
		since.ResourceVersion = list.GetResourceVersion()
		w, err := api.Watch(ctx, since)
		if err != nil {
			return false, nil
		}
		defer w.Stop()
		defer context.AfterFunc(ctx, w.Stop)()
		for all.apply(<-w.ResultChan()) {
			if ok, err := done(all); ok || err != nil {
				return ok, Permanent(err)
			}
		}
		return false, nil
	}
}

type objects[O metav1.Object] map[string]O

// apply updates the map from an event. It returns false when the watch has ended or failed, for
// example because the resource version is too old.
func (all objects[O]) apply(event watch.Event) bool {
	o, ok := event.Object.(O)
	if !ok {
		return false
	}
	if name := path.Join(o.GetNamespace(), o.GetName()); event.Type == watch.Deleted {
		delete(all, name)
	} else {
		all[name] = o
	}
	return true
}
