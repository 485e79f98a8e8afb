package maker

import (
	"context"
	"path"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/kluster-project/kluster/internal/cluster"
)

// FollowNodes calls done with all nodes, by name, whenever one has changed, until
// it says so or fails for a reason that will not pass.
func (b *Batch) FollowNodes(ctx context.Context, done func(map[string]*corev1.Node) (bool, error)) error {
	return b.Poll(ctx, follow(b.Client.CoreV1().Nodes(), metav1.ListOptions{}, done))
}

// FollowPods is FollowNodes for some pods, by "namespace/name".
func (b *Batch) FollowPods(ctx context.Context, namespace string, which metav1.ListOptions, done func(map[string]*corev1.Pod) (bool, error)) error {
	return b.Poll(ctx, follow(b.Client.CoreV1().Pods(namespace), which, done))
}

type objectList interface {
	runtime.Object
	metav1.ListInterface
}

type watchable[L objectList] interface {
	List(context.Context, metav1.ListOptions) (L, error)
	Watch(context.Context, metav1.ListOptions) (watch.Interface, error)
}

// follow gives a look for Poll that lists objects and watches them, for as long as the API server lets it.
// Polls alone come up to two seconds late on a busy machine, and informers back off for longer.
func follow[O metav1.Object, L objectList](api watchable[L], which metav1.ListOptions, done func(map[string]O) (bool, error)) func(context.Context) (bool, error) {
	return func(ctx context.Context) (bool, error) {
		list, err := api.List(ctx, which)
		if err != nil {
			return false, nil // an API server that restarts is waited for
		}
		all := objects[O]{}
		if err := meta.EachListItem(list, func(o runtime.Object) error { all.take(watch.Event{Object: o}); return nil }); err != nil {
			return false, err
		}
		if ok, err := done(all); ok || err != nil {
			return ok, cluster.Permanent(err)
		}
		since := which
		since.ResourceVersion = list.GetResourceVersion()
		w, err := api.Watch(ctx, since)
		if err != nil {
			return false, nil
		}
		defer w.Stop()
		defer context.AfterFunc(ctx, w.Stop)()
		for all.take(<-w.ResultChan()) {
			if ok, err := done(all); ok || err != nil {
				return ok, cluster.Permanent(err)
			}
		}
		return false, nil
	}
}

type objects[O metav1.Object] map[string]O

// take applies an event. It is false at the end of a watch, and for an error, such as a version that is too old.
func (all objects[O]) take(event watch.Event) bool {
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
