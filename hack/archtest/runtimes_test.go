package archtest

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// TestSchemaKnowsTheRuntimes checks that the schema lists the supported runtimes, so that editors
// can suggest them.
func TestSchemaKnowsTheRuntimes(t *testing.T) {
	var schema any
	if err := json.Unmarshal(configs.Schema, &schema); err != nil {
		t.Fatal(err)
	}
	found := 0
	var walk func(v any)
	walk = func(v any) {
		object, ok := v.(map[string]any)
		if !ok {
			return
		}
		for field, want := range map[string][]string{"runtime": cri.Known(), "ociRuntime": cri.OCINames()} {
			property, ok := object[field].(map[string]any)
			if !ok || property["oneOf"] == nil {
				continue
			}
			found++
			var got []string
			names := property["oneOf"].([]any)[0].(map[string]any) // the other form has a version
			for _, name := range names["enum"].([]any) {
				got = append(got, name.(string))
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s: %s", field, diff)
			}
		}
		for _, inner := range object {
			walk(inner)
		}
	}
	walk(schema)
	if found != 4 {
		t.Errorf("%d fields for runtimes, want 4: two of a cluster and two of a node", found)
	}
}
