package readiness

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestReadinessChecks(t *testing.T) {
	for name, test := range map[string]struct {
		kind, want   string
		spec, status map[string]any
	}{
		"kind not there yet": {"CustomResourceDefinition", "not Established yet", nil, nil},
		"kind":               {"CustomResourceDefinition", "", nil, conditions("Established", "True")},
		"API refused":        {"APIService", "MissingEndpoints: none of them", nil, conditions("Available", "False")},
		"API":                {"APIService", "", nil, conditions("Available", "True")},
		"deployment unseen":  {"Deployment", "not observed by its controller yet", nil, map[string]any{"availableReplicas": int64(1)}},
		"deployment starting": {
			"Deployment", "availableReplicas 1 of 2",
			map[string]any{"replicas": int64(2)},
			map[string]any{"observedGeneration": int64(3), "updatedReplicas": int64(2), "availableReplicas": int64(1)},
		},
		"deployment of one": {"Deployment", "", nil, map[string]any{"observedGeneration": int64(3), "updatedReplicas": int64(1), "availableReplicas": int64(1)}},
		"daemons starting": {
			"DaemonSet", "numberAvailable 0 of 2", nil,
			map[string]any{"observedGeneration": int64(3), "desiredNumberScheduled": int64(2), "updatedNumberScheduled": int64(2)},
		},
		"daemons of nowhere": {"DaemonSet", "", nil, map[string]any{"observedGeneration": int64(3)}},
	} {
		o := &unstructured.Unstructured{}
		o.SetGeneration(3)
		o.Object["spec"], o.Object["status"] = test.spec, test.status
		if got, _ := BuiltIn[test.kind](o); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func conditions(kind, is string) map[string]any {
	return map[string]any{"conditions": []any{
		map[string]any{"type": "Other", "status": "False"},
		map[string]any{"type": kind, "status": is, "reason": "MissingEndpoints", "message": "none of them"},
	}}
}
