package addon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/kube/apicall"
)

const (
	// Label is set on every object of an add-on. Its value is the add-on's name.
	Label = "kluster.dev/addon"
	// The name prefix, namespace and data key of the ConfigMap that tracks an installed add-on.
	recordPrefix    = "kluster-addon-"
	recordNamespace = metav1.NamespaceSystem
	recordKey       = "record.json"
)

// record describes an installed add-on in enough detail for any kluster version to uninstall it.
type record struct {
	Name     string   `json:"name"`
	Requires []string `json:"requires,omitempty"`
	// Installed is true once the install has succeeded.
	Installed bool `json:"installed"`
	// Stages lists the add-on's objects in the order they were applied.
	Stages [][]objectReference `json:"stages"`
}

type objectReference struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Namespace  string `json:"namespace,omitempty"`
	Name       string `json:"name"`
}

func reference(o *unstructured.Unstructured) objectReference {
	return objectReference{o.GetAPIVersion(), o.GetKind(), o.GetNamespace(), o.GetName()}
}

func referencesOf(objects []*unstructured.Unstructured) []objectReference {
	var all []objectReference
	for _, o := range objects {
		all = append(all, reference(o))
	}
	return all
}

func (r objectReference) groupVersionKind() schema.GroupVersionKind {
	return schema.FromAPIVersionAndKind(r.APIVersion, r.Kind)
}

// sameObject reports whether r and o refer to the same object. It ignores the API version, because
// a group can serve one object in several versions.
func (r objectReference) sameObject(o objectReference) bool {
	return r.groupVersionKind().GroupKind() == o.groupVersionKind().GroupKind() && r.Namespace == o.Namespace && r.Name == o.Name
}

// without returns the objects that are listed in r but not in other. r may be nil.
func (r *record) without(other record) [][]objectReference {
	if r == nil {
		return nil
	}
	kept := slices.Concat(other.Stages...)
	var out [][]objectReference
	for _, stage := range r.Stages {
		left := slices.DeleteFunc(slices.Clone(stage), func(o objectReference) bool {
			return slices.ContainsFunc(kept, o.sameObject)
		})
		if len(left) > 0 {
			out = append(out, left)
		}
	}
	return out
}

// readRecord reads the ConfigMap that tracks an installed add-on. It returns nil if there is none.
func readRecord(ctx context.Context, client dynamic.Interface, name string) (*record, error) {
	var found *record
	err := apicall.Persist(ctx, "reading installed add-ons", func(ctx context.Context) error {
		o, err := client.Resource(apicall.ConfigMaps).Namespace(recordNamespace).Get(ctx, recordPrefix+name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return nil
		}
		if err == nil {
			found, err = parseRecord(o)
		}
		return err
	})
	return found, err
}

// readRecords reads the ConfigMaps that track the installed add-ons. The result is sorted by name.
func readRecords(ctx context.Context, client dynamic.Interface) ([]record, error) {
	var all []record
	err := apicall.Persist(ctx, "reading installed add-ons", func(ctx context.Context) error {
		list, err := client.Resource(apicall.ConfigMaps).Namespace(recordNamespace).List(ctx, metav1.ListOptions{LabelSelector: Label})
		if err != nil {
			return err
		}
		all = nil
		for i := range list.Items {
			if !strings.HasPrefix(list.Items[i].GetName(), recordPrefix) {
				continue // an ordinary ConfigMap from the add-on's manifests
			}
			r, err := parseRecord(&list.Items[i])
			if err != nil {
				return err
			}
			all = append(all, *r)
		}
		return nil
	})
	slices.SortFunc(all, func(a, b record) int { return strings.Compare(a.Name, b.Name) })
	return all, err
}

func parseRecord(o *unstructured.Unstructured) (*record, error) {
	text, _, err := unstructured.NestedString(o.Object, "data", recordKey)
	r := &record{}
	if err == nil {
		err = json.Unmarshal([]byte(text), r)
	}
	if err != nil {
		return nil, fmt.Errorf("parsing ConfigMap %s/%s: %w", o.GetNamespace(), o.GetName(), err)
	}
	return r, nil
}

func (r record) write(ctx context.Context, client dynamic.Interface) error {
	o := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap",
		"metadata": map[string]any{
			"name": recordPrefix + r.Name, "namespace": recordNamespace, "labels": map[string]any{Label: r.Name},
		},
		"data": map[string]any{recordKey: string(encode.JSON(r))},
	}}
	return apicall.Persist(ctx, "saving the add-on record", func(ctx context.Context) error { return apicall.ApplyObject(ctx, client, o) })
}

// uninstall deletes the add-on's objects, and then the ConfigMap that tracks them.
func (r record) uninstall(ctx context.Context, client dynamic.Interface, step status.Step) error {
	if err := remove(ctx, client, r.Stages, step); err != nil {
		return err
	}
	own := [][]objectReference{{{APIVersion: "v1", Kind: "ConfigMap", Namespace: recordNamespace, Name: recordPrefix + r.Name}}}
	return remove(ctx, client, own, step)
}

// remove deletes the objects stage by stage, last stage first. Finalizers may need pods from an
// earlier stage, so remove waits until each stage's objects and their dependents are gone.
func remove(ctx context.Context, client dynamic.Interface, stages [][]objectReference, step status.Step) error {
	foreground := metav1.DeletePropagationForeground
	for _, stage := range slices.Backward(stages) {
		for _, o := range slices.Backward(stage) {
			err := apicall.Persist(ctx, "deleting "+o.Kind+" "+o.Name, func(ctx context.Context) error {
				err := resource(client, o).Delete(ctx, o.Name, metav1.DeleteOptions{PropagationPolicy: &foreground})
				return apicall.Ignore(err, apierrors.IsNotFound)
			})
			if err != nil {
				return err
			}
		}
		for _, o := range stage {
			if err := waitGone(ctx, client, o, step); err != nil {
				return err
			}
		}
	}
	return nil
}

func waitGone(ctx context.Context, client dynamic.Interface, o objectReference, step status.Step) error {
	for {
		_, err := get(ctx, client, o)
		if apierrors.IsNotFound(err) {
			return nil
		}
		step.Detail("waiting for deletion of " + o.Kind + " " + o.Name)
		if !wait.For(ctx, waitPoll) {
			return errors.Join(fmt.Errorf("waiting for deletion of %s %s: %w", o.Kind, o.Name, context.Cause(ctx)), err)
		}
	}
}
