package suggest

import (
	"slices"
	"strings"
	"testing"
)

func TestNearest(t *testing.T) {
	known := []string{"control-plane", "worker", "workers", "cni", "a"}
	for _, test := range []struct{ written, want string }{
		{"controlplane", "control-plane"},
		{"WORKER", "worker"},
		{"wroker", "worker"},
		{"workerss", "workers"},
		{"workes", "worker"}, // a tie goes to the first word
		{"cno", "cni"},
		{"cox", ""},
		{"etcd", ""},
		{"", ""},
		{"b", ""}, // every letter differs
	} {
		if got := Nearest(test.written, known); got != test.want {
			t.Errorf("%q: got %q, want %q", test.written, got, test.want)
		}
	}
	if got := Nearest("worker", nil); got != "" {
		t.Errorf("of no words, %q is near", got)
	}
}

func TestNearestAnswersAHugeInputAtOnce(t *testing.T) {
	known := slices.Repeat([]string{"nodes"}, 100_000) // comparing each would take minutes

	if got := Nearest(strings.Repeat("x", 1<<20), known); got != "" {
		t.Errorf("got %q, want no suggestion", got)
	}
}
