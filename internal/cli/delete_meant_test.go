package cli

import (
	"testing"
)

func TestDeleteWithoutName(t *testing.T) {
	for _, test := range []struct {
		current    string
		pods, want bool
	}{
		{"", false, true},
		{"admin@other", false, true},
		{"kluster-b@kluster-a", false, false},
		{"kluster-a@big", true, true},
		{"big", true, false},
	} {
		if got := safeToDeleteUnnamed("a", test.current, test.pods); got != test.want {
			t.Errorf("%+v: got %t", test, got)
		}
	}
}
