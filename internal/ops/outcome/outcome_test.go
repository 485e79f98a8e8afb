package outcome

import (
	"errors"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/ops/workload"
)

var (
	broken = &workload.Verdict{Broken: []workload.Broken{{Ref: workload.Ref{Kind: "Deployment", Namespace: "x", Name: "web"}}}}
	noDNS  = ready.Problems{{Kind: ready.KindDNS, Reason: "DNS does not answer on c-1"}}
)

func TestStatus(t *testing.T) {
	of := func(v workload.Verdict) Outcome { return Outcome{Verdict: &v} }
	for _, tt := range []struct {
		name    string
		outcome Outcome
		work    error
		// want has the statuses for IfBroken, IfUnproven, IfDoubtful and Never.
		want [4]int
	}{
		{name: "no node was changed"},
		{name: "all work", outcome: of(workload.Verdict{Ready: true, Check: &workload.UserCheck{Passed: true}})},
		{name: "broken", outcome: Outcome{Verdict: broken}, want: [4]int{3, 3, 3, 0}},
		{name: "nothing tested", outcome: of(workload.Verdict{Ready: true, NothingTested: true}), want: [4]int{0, 3, 3, 0}},
		{name: "a warning", outcome: of(workload.Verdict{Ready: true, Warnings: []workload.Warning{{}}}), want: [4]int{0, 0, 3, 0}},
		{name: "the check failed", outcome: of(workload.Verdict{Ready: true, Check: &workload.UserCheck{}}), want: [4]int{3, 3, 3, 3}},
		{name: "not checked", outcome: of(workload.Verdict{Error: "the API is down"}), want: [4]int{1, 3, 3, 1}},
		{name: "not ready", outcome: Outcome{NotReady: noDNS}, want: [4]int{1, 1, 1, 1}},
		{name: "broken and not ready", outcome: Outcome{Verdict: broken, NotReady: noDNS}, want: [4]int{3, 3, 3, 1}},
		{name: "broken before", outcome: Outcome{AlreadyBroken: noDNS}},
		{name: "a broken workload blocks the drain", work: failure.With(drain.ErrReplicasDown, failure.Exit(4)), want: [4]int{3, 3, 3, 4}},
		{name: "kluster failed", outcome: Outcome{Verdict: broken}, work: errors.New("no"), want: [4]int{1, 1, 1, 1}},
	} {
		var got [4]int
		for policy := range got {
			_, err := tt.outcome.Conclude(Summary{}, tt.work, Policy(policy))
			got[policy] = failure.Code(err)
		}
		if got != tt.want {
			t.Errorf("%s: got the statuses %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestOnlyAReadyClusterIsCalledReady(t *testing.T) {
	for want, o := range map[string]Outcome{
		"c is ready": {},
		"restarted c; not ready before or since: DNS does not answer on c-1":    {AlreadyBroken: noDNS},
		"restarted c, but the cluster is not ready: DNS does not answer on c-1": {NotReady: noDNS},
		"restarted c, but Deployment x/web is broken":                           {Verdict: broken},
	} {
		got, err := o.Conclude(Summary{Done: "restarted c", Ready: "c is ready"}, nil, Never)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("got the last line %q, want %q", got, want)
		}
	}
}
