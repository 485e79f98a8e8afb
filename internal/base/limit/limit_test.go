package limit

import (
	"fmt"
	"strings"
	"testing"
)

func FuzzQuantity(f *testing.F) {
	for _, text := range []string{"2Gi", "500m", "1e3", "1Ei", "1e-999999999", "1E+0999999999", strings.Repeat("9", 1<<16)} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if q, err := Quantity(text); err == nil && len(q.AsDec().String()) > 3*quantityLength+100 {
			t.Errorf("%q expands to %d digits", text, len(q.AsDec().String()))
		}
	})
}

func TestQuantityKeepsUsualForms(t *testing.T) {
	for text, want := range map[string]int64{"2Ki": 2048, "1e3": 1000, "1E": 1e18, "1e+003": 1000} {
		if q, err := Quantity(text); err != nil || q.Value() != want {
			t.Errorf("%s: %d, %v", text, q.Value(), err)
		}
	}
}

func TestPatchThatDoubles(t *testing.T) {
	var ops []string
	for i := range 60 {
		ops = append(ops, fmt.Sprintf(`{"op": "copy", "from": "/a", "path": "/a/%d"}`, i))
	}
	_, err := Patch([]byte(`{"a": {"b": "`+strings.Repeat("x", 1<<16)+`"}}`), []byte("["+strings.Join(ops, ",")+"]"))
	if err == nil || !strings.Contains(err.Error(), "more than 4 MiB") {
		t.Error(err)
	}
}
