package harness

import (
	"slices"
	"testing"
)

// TestNamesAreKnownOnce checks that names are deduplicated, because a cluster's logs can be
// exported to its directory only once.
func TestNamesAreKnownOnce(t *testing.T) {
	name := Name("once")
	remember(name) // connecting to a cluster also does this
	if n := len(slices.DeleteFunc(known(), func(k string) bool { return k != name })); n != 1 {
		t.Errorf("%s is listed %d times, want once", name, n)
	}
}
