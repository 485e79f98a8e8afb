package inventory

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kluster-project/kluster/internal/spec/history"
)

// Decode decodes an object as etcd stores it. Of a built-in kind that client-go does not know, it
// returns only the metadata.
func Decode(stored []byte) (*unstructured.Unstructured, error) {
	object := &unstructured.Unstructured{}
	if object.UnmarshalJSON(stored) == nil {
		return object, nil
	}
	partial, err := history.Metadata(stored)
	if err != nil {
		return nil, err
	}
	typed, _, err := scheme.Codecs.UniversalDeserializer().Decode(stored, nil, nil)
	if err != nil {
		typed = partial
	}
	object.Object, err = runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
	if err != nil {
		return nil, fmt.Errorf("decoding a stored %s: %w", partial.Kind, err)
	}
	object.SetGroupVersionKind(partial.GroupVersionKind())
	return object, nil
}

// ResourceName returns a name such as "deployments.apps" for the kind of an object. The plural is a
// guess, because the kind's definition may be gone too.
func ResourceName(object *unstructured.Unstructured) string {
	resource, _ := meta.UnsafeGuessKindToResource(object.GroupVersionKind())
	return strings.TrimSuffix(resource.Resource+"."+resource.Group, ".")
}
