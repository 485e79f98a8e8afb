package harness

import (
	"fmt"
	"slices"
	"testing"
)

var letters = []string{"a", "b", "c", "d", "e", "f"}

func TestSampleSize(t *testing.T) {
	tests := []struct {
		name, matrix string
		count, want  int
	}{
		{name: "a sample", count: 2, want: 2},
		{name: "more than exist", count: 9, want: len(letters)},
		{name: "the whole matrix", matrix: "all", count: 2, want: len(letters)},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Setenv("KLUSTER_TEST_MATRIX", test.matrix)

			got := Sample("letters", test.count, letters)

			if len(slices.Compact(got)) != test.want || !slices.IsSorted(got) {
				t.Errorf("got %q, want %d different cases in their order", got, test.want)
			}
		})
	}
}

func TestSeedsRepeatAndReachEveryCase(t *testing.T) {
	t.Setenv("KLUSTER_TEST_MATRIX", "")
	reached := map[string]bool{}
	for seed := range 100 {
		t.Setenv("KLUSTER_TEST_SEED", fmt.Sprint(seed))
		first := Sample("letters", 1, letters)
		if again := Sample("letters", 1, letters); !slices.Equal(again, first) {
			t.Errorf("seed %d: got %q, want %q again", seed, again, first)
		}
		reached[first[0]] = true
	}
	if len(reached) != len(letters) {
		t.Errorf("got the cases %v, want all of %q", reached, letters)
	}
}
