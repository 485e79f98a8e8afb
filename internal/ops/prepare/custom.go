package prepare

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
)

// firstStatusTime is how long an operator gets to write a custom resource's first status. Many
// resources never get one, although their CRD allows it.
const firstStatusTime = 30 * time.Second

// customKind is how the API serves a kind of custom resource.
type customKind struct {
	resource              schema.GroupVersionResource
	namespaced, hasStatus bool
}

func (o object) isAwaitedCustomResource() bool {
	_, builtIn := awaited[o.groupKind()]
	return !builtIn && !scheme.Scheme.IsGroupRegistered(o.content.GroupVersionKind().Group) && !o.skipsWait()
}

// waitCustomResources waits until the installed custom resources are ready by kstatus's conventions.
func (r *run) waitCustomResources(ctx context.Context) error {
	objects := xslices.Filter(r.installed, object.isAwaitedCustomResource)
	if len(objects) == 0 {
		return nil
	}
	kinds := map[schema.GroupVersionKind]customKind{}
	for _, o := range objects {
		if _, known := kinds[o.content.GroupVersionKind()]; known {
			continue
		}
		kind, err := r.discover(o.content.GroupVersionKind())
		if err != nil {
			return fmt.Errorf("looking up the kind of %s: %w", o, err)
		}
		kinds[o.content.GroupVersionKind()] = kind
	}
	statusDue := time.Now()
	mayRunOperators := slices.ContainsFunc(r.installed, func(o object) bool { return awaited[o.groupKind()].namespaced })
	if mayRunOperators {
		statusDue = statusDue.Add(firstStatusTime)
	}
	return r.substep("Waiting for custom resources", func() error {
		return r.waitReady(ctx, objects, func(ctx context.Context, o object) state {
			return r.customState(ctx, o, kinds[o.content.GroupVersionKind()], statusDue)
		})
	})
}

func (r *run) discover(gvk schema.GroupVersionKind) (customKind, error) {
	list, err := r.Client.Discovery().ServerResourcesForGroupVersion(gvk.GroupVersion().String())
	if err != nil {
		return customKind{}, err
	}
	found, ok := xslices.Find(list.APIResources, func(a metav1.APIResource) bool { return a.Kind == gvk.Kind && !strings.Contains(a.Name, "/") })
	if !ok {
		return customKind{}, fmt.Errorf("%s has no kind %s", list.GroupVersion, gvk.Kind)
	}
	return customKind{
		resource:   gvk.GroupVersion().WithResource(found.Name),
		namespaced: found.Namespaced,
		hasStatus:  slices.ContainsFunc(list.APIResources, func(a metav1.APIResource) bool { return a.Name == found.Name+"/status" }),
	}, nil
}

func (r *run) customState(ctx context.Context, o object, kind customKind, statusDue time.Time) state {
	namespace := ""
	if kind.namespaced {
		namespace = cmp.Or(o.content.GetNamespace(), metav1.NamespaceDefault)
	}
	ctx, cancel := context.WithTimeout(ctx, apicall.RequestTimeout)
	defer cancel()
	live, err := r.Dynamic.Resource(kind.resource).Namespace(namespace).Get(ctx, o.content.GetName(), metav1.GetOptions{})
	if apierrors.IsNotFound(err) { // its operator has consumed it
		return state{object: o}
	}
	if err != nil {
		return state{object: o, why: err.Error()}
	}
	status, _, _ := unstructured.NestedMap(live.Object, "status")
	if len(status) == 0 && kind.hasStatus && time.Now().Before(statusDue) {
		return state{object: o, live: live, why: "no status yet"}
	}
	why, failed := readiness.ByConvention(live)
	return state{o, live, why, failed}
}
