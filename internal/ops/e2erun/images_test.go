package e2erun

import (
	"testing"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
)

func TestASpecIsNotRunWithAStandInThatCannotPassIt(t *testing.T) {
	const aggregator = "[sig-api-machinery] Aggregator Should be able to support the 1.17 Sample API Server"
	const images = "registry.k8s.io/e2e-test-images/"
	for _, test := range []struct {
		name        string
		image       report.Part
		wantLeftOut int
	}{
		{"the stand-in", report.Part{Name: images + "sample-apiserver:1.17.5", StandIn: "newer"}, 1},
		{"upstream's image", report.Part{Name: images + "sample-apiserver:1.17.5"}, 0},
		{"a stand-in of the right version", report.Part{Name: images + "sample-apiserver:1.29.2", StandIn: "rebuilt"}, 0},
		{"a stand-in that no planned spec minds", report.Part{Name: images + "agnhost:2.66.1", StandIn: "rebuilt"}, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			specs := []runner.Spec{{Name: aggregator}, {Name: "another"}}
			x := &run{parts: []report.Part{test.image}, binaries: []binary{{plan: runner.Plan{Specs: specs}}}}
			if err := x.dropSpecsOfStandIns(t.Context(), nil); err != nil {
				t.Fatal(err)
			}
			if planned := plannedSpecs(x.binaries); len(x.leftOut) != test.wantLeftOut || len(planned) != 2-test.wantLeftOut {
				t.Errorf("got %v left out and %v planned, want %d left out", x.leftOut, planned, test.wantLeftOut)
			}
			if len(x.filter.Skip) != test.wantLeftOut {
				t.Errorf("the report's filter skips %q, want %d expressions", x.filter.Skip, test.wantLeftOut)
			}
		})
	}
}
