package kluster

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/ops/workload"
)

func TestVerdictReachesTheCaller(t *testing.T) {
	ref := func(name string) workload.Ref { return workload.Ref{Kind: "Deployment", Namespace: "shop", Name: name} }
	for _, test := range []struct {
		name   string
		from   workload.Verdict
		want   Verdict
		failed bool
	}{
		{
			name: "working with a warning",
			from: workload.Verdict{
				Ready:    true,
				All:      []workload.Result{{Ref: ref("web"), Status: workload.StatusWorking}},
				Warnings: []workload.Warning{{Ref: ref("web"), Text: "repeats an error", Line: "EPERM"}},
			},
			want: Verdict{Warnings: []WorkloadNote{{"Deployment", "shop", "web", "repeats an error", "EPERM"}}},
		},
		{
			name:   "broken",
			from:   workload.Verdict{Broken: []workload.Broken{{Ref: ref("db"), Cause: "crashes"}}},
			want:   Verdict{Broken: []BrokenWorkload{{Kind: "Deployment", Namespace: "shop", Name: "db", Cause: "crashes"}}},
			failed: true,
		},
		{
			name: "not tested",
			from: workload.Verdict{
				Ready: true, NothingTested: true,
				All: []workload.Result{{Ref: ref("web"), Status: workload.StatusNotTested, Reason: "elsewhere"}},
			},
			want:   Verdict{NothingTested: true, NotTested: []WorkloadNote{{"Deployment", "shop", "web", "elsewhere", ""}}},
			failed: true,
		},
		{
			name:   "a failed check",
			from:   workload.Verdict{Ready: true, Check: &workload.UserCheck{Command: "t", ExitCode: 5, Evidence: "/e"}},
			want:   Verdict{Check: &CheckResult{Command: "t", ExitCode: 5, Evidence: "/e"}},
			failed: true,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			var log strings.Builder
			display := status.New(status.Options{Out: &log})
			c := &Cluster{engine: fakeEngine(t)}
			c.engine.env.Reporter = display

			got := verdictOf(&test.from)
			err := c.conclude("swapped", outcome.Outcome{Verdict: &test.from}, nil)
			display.Close()

			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("the verdict (-want +got):\n%s", diff)
			}
			if got.Failed() != test.failed || errors.Is(err, ErrWorkloads) != (test.failed && !got.NothingTested) {
				t.Errorf("got Failed %t and the error %v, want %t", got.Failed(), err, test.failed)
			}
			if log.Len() == 0 {
				t.Error("got an empty log, want the verdict")
			}
		})
	}
}

func TestUncheckedWorkloadsAreAnError(t *testing.T) {
	c := &Cluster{engine: fakeEngine(t)}
	err := c.conclude("swapped", outcome.Outcome{Verdict: &workload.Verdict{Error: "the API is down"}}, nil)
	if want := "cannot check the workloads: the API is down"; !errors.Is(err, ErrNotReady) || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
