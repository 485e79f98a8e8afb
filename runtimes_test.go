package kluster

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/status"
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

			got, err := c.conclude(&test.from, nil)
			display.Close()

			if diff := cmp.Diff(test.want, got); diff != "" || err != nil {
				t.Errorf("got error %v, and the verdict (-want +got):\n%s", err, diff)
			}
			if got.Failed() != test.failed || test.from.Fails() != test.failed {
				t.Errorf("got Failed %t and --exit-code %t, want %t", got.Failed(), test.from.Fails(), test.failed)
			}
			if log.Len() == 0 {
				t.Error("got an empty log, want the verdict")
			}
		})
	}
}

func TestUncheckedWorkloadsAreAnError(t *testing.T) {
	c := &Cluster{engine: fakeEngine(t)}
	_, err := c.conclude(&workload.Verdict{Error: "the API is down"}, nil)
	if want := "checking the workloads: the API is down"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %q", err, want)
	}
}
