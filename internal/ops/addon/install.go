package addon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
)

// Install installs the add-ons in order. If one fails, Install rolls it back and keeps the earlier
// ones. It does not roll back a pod network or an add-on that was already installed.
func (j *Job) Install(ctx context.Context, v addonspec.Values, step status.Step) error {
	for i, a := range j.All {
		one := step.Step(a.Name, 0)
		err := j.installOne(ctx, i, v, one)
		one.End(err)
		if err != nil {
			return fmt.Errorf("add-on %s: %w", a.Name, err)
		}
	}
	return nil
}

func (j *Job) installOne(ctx context.Context, i int, v addonspec.Values, step status.Step) error {
	objects, err := j.render(i, v)
	if err != nil {
		return err
	}
	before, err := readRecord(ctx, j.Client, j.All[i].Name)
	if err != nil {
		return err
	}
	if before == nil {
		if err := checkConflicts(ctx, j.Client, j.All[i].Name, objects); err != nil {
			return err
		}
	}
	r := record{Name: j.All[i].Name, Requires: j.All[i].Requires}
	stages := splitIntoStages(objects)
	for _, stage := range stages {
		r.Stages = append(r.Stages, referencesOf(stage))
	}
	gone := before.without(r)
	r.Stages = append(gone, r.Stages...) // keep tracking obsolete objects until they are deleted
	if err := r.write(ctx, j.Client); err != nil {
		return err
	}
	err = j.applyStages(ctx, stages, step)
	if err == nil {
		err = remove(ctx, j.Client, gone, step)
	}
	if err == nil {
		r.Installed, r.Stages = true, r.Stages[len(gone):]
		return r.write(ctx, j.Client)
	}
	err = steps.WithCause(ctx, err)
	if before != nil || j.All[i].PodNetwork { // keep a reinstalled add-on, and a CNI plugin, which has already changed the nodes
		return err
	}
	return errors.Join(err, j.rollBack(ctx, r, step))
}

// checkConflicts fails if one of the add-on's objects already exists and was created by someone
// else. Installing would overwrite the object, and uninstalling would delete it.
func checkConflicts(ctx context.Context, client dynamic.Interface, addon string, objects []*unstructured.Unstructured) error {
	for _, o := range objects {
		var have *unstructured.Unstructured
		err := apicall.Persist(ctx, "getting "+o.GetKind()+" "+o.GetName(), func(ctx context.Context) (err error) {
			have, err = resource(client, reference(o)).Get(ctx, o.GetName(), metav1.GetOptions{})
			return apicall.Ignore(err, apierrors.IsNotFound) // the error is also NotFound if the kind's CRD is not installed yet
		})
		if err != nil {
			return err
		}
		if have != nil && have.GetName() != "" && have.GetLabels()[Label] != addon {
			return failure.With(fmt.Errorf("%s %s already exists and does not belong to the add-on; nothing was changed", o.GetKind(), o.GetName()),
				failure.Hint("use the existing installation, or remove it before installing the add-on"))
		}
	}
	return nil
}

// rollbackTimeout limits the rollback of a failed install. The rollback has its own context because
// the install's context may be canceled.
const rollbackTimeout = time.Minute

func (j *Job) rollBack(ctx context.Context, r record, step status.Step) error {
	clean, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollbackTimeout)
	defer cancel()
	if err := r.uninstall(clean, j.Client, step); err != nil {
		return fmt.Errorf("rolling back: %w", err)
	}
	return nil
}

func (j *Job) applyStages(ctx context.Context, stages [][]*unstructured.Unstructured, step status.Step) error {
	for _, stage := range stages {
		for _, o := range stage {
			err := apicall.Persist(ctx, "applying "+o.GetKind()+" "+o.GetName(), func(ctx context.Context) error {
				err := apicall.ApplyObject(ctx, j.Client, o)
				if err != nil && apierrors.IsNotFound(err) {
					return apierrors.NewServiceUnavailable(err.Error()) // retry: this API server may not serve the new CRD yet
				}
				return err
			})
			if err != nil {
				return err
			}
		}
		if err := waitFor(ctx, j.Client, stage, step); err != nil {
			return err
		}
	}
	return nil
}

const crdKind = "CustomResourceDefinition"

// splitIntoStages groups objects by install order: CRDs and namespaces, then other built-in kinds,
// then custom resources. Custom resources come last because a webhook rejects them until its pods
// are running.
func splitIntoStages(objects []*unstructured.Unstructured) [][]*unstructured.Unstructured {
	stages := make([][]*unstructured.Unstructured, 3)
	for _, o := range objects {
		at := 1
		switch {
		case o.GetKind() == crdKind || o.GetKind() == "Namespace":
			at = 0
		case !builtInGroup(o.GroupVersionKind().Group):
			at = 2
		}
		stages[at] = append(stages[at], o)
	}
	return slices.DeleteFunc(stages, func(s []*unstructured.Unstructured) bool { return len(s) == 0 })
}

// builtInGroup reports whether Kubernetes itself serves an API group.
func builtInGroup(group string) bool {
	return scheme.Scheme.IsGroupRegistered(group) || group == "apiregistration.k8s.io" || group == "apiextensions.k8s.io"
}

const waitPoll = 200 * time.Millisecond

// waitFor waits until every object that has a readiness check is ready.
func waitFor(ctx context.Context, client dynamic.Interface, objects []*unstructured.Unstructured, step status.Step) error {
	for _, o := range objects {
		if err := waitForOne(ctx, client, o, step); err != nil {
			return err
		}
	}
	return nil
}

func waitForOne(ctx context.Context, client dynamic.Interface, o *unstructured.Unstructured, step status.Step) error {
	name, check := o.GetKind()+" "+o.GetName(), readiness.BuiltIn[o.GetKind()]
	if check == nil {
		return nil
	}
	for {
		var why string
		if now, err := get(ctx, client, reference(o)); err != nil {
			why = err.Error()
		} else if why, _ = check(now); why == "" {
			return nil
		}
		step.Detail(name + ": " + why)
		if !wait.For(ctx, waitPoll) {
			why = strings.Join(append([]string{why}, unreadyPods(ctx, client, o)...), "; ")
			return fmt.Errorf("waiting for %s (%s): %w", name, why, context.Cause(ctx))
		}
	}
}

// get reads an object once, with the timeout for a single request.
func get(ctx context.Context, client dynamic.Interface, r objectReference) (*unstructured.Unstructured, error) {
	ctx, cancel := context.WithTimeout(ctx, apicall.RequestTimeout)
	defer cancel()
	return resource(client, r).Get(ctx, r.Name, metav1.GetOptions{})
}

// unreadyPods describes the unready pods of the add-on that owns o, ignoring errors. Call it before
// rolling back the install, which deletes the pods.
func unreadyPods(ctx context.Context, client dynamic.Interface, o *unstructured.Unstructured) []string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), apicall.RequestTimeout)
	defer cancel()
	list, err := client.Resource(apicall.Pods).List(ctx, metav1.ListOptions{LabelSelector: Label + "=" + o.GetLabels()[Label]})
	if err != nil {
		return nil
	}
	var reasons []string
	for _, item := range list.Items {
		var pod corev1.Pod
		if runtime.DefaultUnstructuredConverter.FromUnstructured(item.Object, &pod) == nil && !readyOrSucceeded(&pod) {
			reasons = append(reasons, "pod "+pod.Name+": "+apicall.PodState(&pod))
		}
	}
	return reasons
}

func readyOrSucceeded(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || readiness.PodReady(pod)
}

// resource returns the dynamic client for r's kind and namespace.
func resource(client dynamic.Interface, r objectReference) dynamic.ResourceInterface {
	return client.Resource(apicall.ResourceOf(r.groupVersionKind())).Namespace(r.Namespace)
}
