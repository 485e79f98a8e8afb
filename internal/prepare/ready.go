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

	"github.com/kluster-project/kluster/internal/addon"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/apicall"
)

const (
	crdKind           = "CustomResourceDefinition.apiextensions.k8s.io"
	jobKind           = "Job.batch"
	readyPollInterval = 200 * time.Millisecond
)

// awaited holds the readiness check for each supported kind. A check returns why the object is not
// ready ("" if it is), and whether the failure is permanent.
var awaited = map[string]struct {
	namespaced bool
	check      func(*unstructured.Unstructured) (why string, failed bool)
}{
	crdKind:                             {false, checkStatus},
	"APIService.apiregistration.k8s.io": {false, checkStatus},
	"DaemonSet.apps":                    {true, checkStatus},
	"StatefulSet.apps":                  {true, checkStatus},
	"Deployment.apps":                   {true, checkDeployment},
	jobKind:                             {true, checkJob},
	"Pod":                               {true, checkPod},
}

func checkStatus(o *unstructured.Unstructured) (string, bool) { return addon.NotReady(o), false }

func checkDeployment(o *unstructured.Unstructured) (string, bool) {
	if paused, _, _ := unstructured.NestedBool(o.Object, "spec", "paused"); paused {
		return "", false
	}
	count := func(field string) int64 {
		n, _, _ := unstructured.NestedInt64(o.Object, "status", field)
		return n
	}
	why := addon.NotReady(o)
	if why == "" && count("replicas") > count("updatedReplicas") {
		why = "old replicas are still running"
	}
	reason, _ := condition(o, "Progressing", "False")
	if why != "" && count("observedGeneration") >= o.GetGeneration() && strings.HasPrefix(reason, "ProgressDeadlineExceeded") {
		return reason, true
	}
	return why, false
}

func checkJob(o *unstructured.Unstructured) (string, bool) {
	if reason, failed := condition(o, "Failed", "True"); failed {
		return cmp.Or(reason, "Failed"), true
	}
	_, complete := condition(o, "Complete", "True")
	if _, suspended := condition(o, "Suspended", "True"); complete || suspended {
		return "", false
	}
	return "not complete yet", false
}

func checkPod(o *unstructured.Unstructured) (string, bool) {
	phase, _, _ := unstructured.NestedString(o.Object, "status", "phase")
	if _, ready := condition(o, "Ready", "True"); ready || phase == "Succeeded" {
		return "", false
	}
	return "phase " + phase, phase == "Failed"
}

// condition reports whether a condition has the given status, and returns its reason and message.
func condition(o *unstructured.Unstructured, kind, status string) (string, bool) {
	list, _, _ := unstructured.NestedSlice(o.Object, "status", "conditions")
	for _, one := range list {
		if c, _ := one.(map[string]any); c["type"] == kind && c["status"] == status {
			reason, _ := c["reason"].(string)
			message, _ := c["message"].(string)
			return strings.Trim(reason+": "+message, ": "), true
		}
	}
	return "", false
}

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
	if !ok {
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
	why, failed := kind.check(live)
	return state{o, live, why, failed}
}

func (r *run) stateOfDeletedJob(o object, namespace string) state {
	last := r.history.lastState(namespace, o.content.GetName())
	if last == nil {
		return state{object: o, why: "it was deleted, and its result is not known"}
	}
	why, failed := checkJob(last)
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
