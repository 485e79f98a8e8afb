package create

import (
	"slices"
	"testing"
)

func TestStepsRelyOnEarlierOnes(t *testing.T) {
	var earlier []string
	for _, s := range createPlan() {
		for _, name := range s.After {
			if !slices.Contains(earlier, name) {
				t.Errorf("step %q is to follow %q, which does not stand before it", s.Name, name)
			}
		}
		if slices.Contains(earlier, s.Name) {
			t.Errorf("two steps are named %q", s.Name)
		}
		earlier = append(earlier, s.Name)
	}
}
