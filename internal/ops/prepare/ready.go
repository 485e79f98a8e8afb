package prepare

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
)

const (
	crdKind           = "CustomResourceDefinition.apiextensions.k8s.io"
	jobKind           = "Job.batch"
	readyPollInterval = 200 * time.Millisecond
)

// awaited lists the built-in kinds to wait for.
var awaited = map[string]struct{ namespaced bool }{
	crdKind: {false}, "APIService.apiregistration.k8s.io": {false},
	"DaemonSet.apps": {true}, "StatefulSet.apps": {true}, "Deployment.apps": {true}, jobKind: {true}, "Pod": {true},
}

// skipsWait reports whether the user has turned off the wait for an object.
func (o object) skipsWait() bool { return o.content.GetAnnotations()["kluster.dev/wait"] == "false" }

// state is the readiness of an object.
type state struct {
	object
	live   *unstructured.Unstructured // nil if the object could not be read
	why    string                     // "" if the object is ready
	failed bool
}

func (s state) hasFailed() bool { return s.failed }

// checker returns the current state of an object.
type checker func(context.Context, object) state

// unready returns the states of the objects that are not ready.
func unready(ctx context.Context, objects []object, check checker) []state {
	states := xslices.Map(objects, func(o object) state { return check(ctx, o) })
	return slices.DeleteFunc(states, func(s state) bool { return s.why == "" })
}

// stateOf is the checker for built-in kinds. All others count as ready.
func (r *run) stateOf(ctx context.Context, o object) state {
	kind, ok := awaited[o.groupKind()]
	if !ok || o.skipsWait() {
		return state{object: o}
	}
	namespace := ""
	if kind.namespaced {
		namespace = cmp.Or(o.content.GetNamespace(), metav1.NamespaceDefault)
	}
	ctx, cancel := context.WithTimeout(ctx, apicall.RequestTimeout)
	defer cancel()
	live, err := r.Dynamic.Resource(apicall.ResourceOf(o.content.GroupVersionKind())).Namespace(namespace).Get(ctx, o.content.GetName(), metav1.GetOptions{})
	if o.groupKind() == jobKind && apierrors.IsNotFound(err) {
		return r.stateOfDeletedJob(o, namespace)
	}
	if err != nil {
		return state{object: o, why: err.Error()}
	}
	why, failed := readiness.BuiltIn[o.content.GetKind()](live)
	return state{o, live, why, failed}
}

func (r *run) stateOfDeletedJob(o object, namespace string) state {
	last := r.history.lastState(namespace, o.content.GetName())
	if last == nil {
		return state{object: o, why: "it was deleted, and its result is not known"}
	}
	why, failed := readiness.BuiltIn["Job"](last)
	if why != "" && !failed {
		return state{object: o, live: last, why: "it was deleted before it completed", failed: true}
	}
	return state{object: o, live: last, why: why, failed: failed}
}

// waitReady waits until each object has become ready. It stops early if one fails or ctx is done.
func (r *run) waitReady(ctx context.Context, objects []object, check checker) error {
	for pace := wait.Every(readyPollInterval); ; {
		pending := unready(ctx, objects, check)
		if len(pending) == 0 {
			return nil
		}
		if failed := xslices.Filter(pending, state.hasFailed); len(failed) > 0 {
			return r.describe(ctx, failed)
		}
		objects = xslices.Map(pending, func(s state) object { return s.object })
		r.step.Detail(fmt.Sprintf("%s %s: %s", pending[0].content.GetKind(), pending[0].content.GetName(), pending[0].why))
		if !pace.For(ctx) {
			if err := r.explain(ctx, objects, check); err != nil {
				return err
			}
			return fmt.Errorf("waiting for %s: %w", objects[0], context.Cause(ctx))
		}
	}
}
