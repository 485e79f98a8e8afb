package sequence

import (
	"reflect"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

var twoNodes = Options{Seed: 1, Nodes: 2, Runtime: "containerd", Kubernetes: "v1.36.8", UpgradeTo: "v1.37.3"}

func TestASeedRepeatsItsSteps(t *testing.T) {
	want := Random(twoNodes, 60)[:21]
	if got := Random(twoNodes, 20); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want the start of the longer sequence: %v", Pairs(got), Pairs(want))
	}
	other := twoNodes
	other.Seed++
	if got := Random(other, 20); reflect.DeepEqual(got, want) {
		t.Errorf("another seed gave %v too, want other steps", Pairs(got))
	}
}

func TestRandomPrefersWhatItHasNotTried(t *testing.T) {
	const count = 200
	steps := Random(twoNodes, count)
	if got := len(Pairs(steps)); got != count-1 {
		t.Errorf("got %d distinct pairs, want %d", got, count-1)
	}
	for _, c := range commands {
		got := len(xslices.Filter(steps, func(s Step) bool { return s.Command == c.name }))
		if got == 0 || c.name == "upgrade" && got > 1 {
			t.Errorf("%s ran %d times, want every command, and one upgrade", c.name, got)
		}
	}
}

func TestNamedRejectsAnImpossibleStep(t *testing.T) {
	_, err := Named(twoNodes, []string{"add-worker", "reset-hard"})
	if want := `step 2 cannot be "reset-hard"`; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want %q", err, want)
	}
}
