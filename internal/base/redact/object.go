package redact

import (
	"encoding/base64"
	"fmt"
	"regexp"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// lastApplied is the annotation in which kubectl keeps a copy of an object.
const lastApplied = "kubectl.kubernetes.io/last-applied-configuration"

// Object removes managedFields from a Kubernetes object and redacts its secrets. In a Secret, it
// redacts the data and the annotations. In other objects, it redacts name/value pairs, such as env entries,
// whose name suggests a secret. The caller must still pass the serialized object to Redactor.File.
func Object(object *unstructured.Unstructured) {
	object.SetManagedFields(nil)
	if object.GetKind() != "Secret" {
		items(object.Object)
		return
	}
	for _, field := range []string{"data", "stringData"} {
		values, _, _ := unstructured.NestedMap(object.Object, field)
		for key, value := range values {
			values[key] = fmt.Sprintf("(redacted, %d bytes)", size(field, value))
		}
		if values != nil {
			object.Object[field] = values
		}
	}
	unstructured.RemoveNestedField(object.Object, "metadata", "annotations", lastApplied)
	annotations := object.GetAnnotations()
	for key := range annotations { // other deployment tools keep copies too
		annotations[key] = "(redacted)"
	}
	object.SetAnnotations(annotations)
}

// size returns the decoded length of a Secret value.
func size(field string, value any) int {
	text := fmt.Sprint(value)
	if field == "data" {
		if plain, err := base64.StdEncoding.DecodeString(text); err == nil {
			return len(plain)
		}
	}
	return len(text)
}

var secretName = regexp.MustCompile(`(?i)^(?:` + named + `|` + passwords + `)$`)

// items recursively redacts name/value pairs whose name suggests a secret.
func items(part any) {
	switch part := part.(type) {
	case map[string]any:
		name, _ := part["name"].(string)
		if value, ok := part["value"].(string); ok && value != "" && secretName.MatchString(name) {
			part["value"] = "(redacted)"
		}
		for _, child := range part {
			items(child)
		}
	case []any:
		for _, child := range part {
			items(child)
		}
	}
}
