package cli

import (
	"errors"
	"io"
	"testing"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/ops/workload"
)

func TestExitStatusOfAVerdict(t *testing.T) {
	passed, failed := &workload.UserCheck{Passed: true}, &workload.UserCheck{ExitCode: 1}
	for _, test := range []struct {
		name    string
		err     error
		verdict *workload.Verdict
		// without and with are the statuses without and with --exit-code.
		without, with int
	}{
		{name: "no node was changed"},
		{name: "all work", verdict: &workload.Verdict{Ready: true, Check: passed}},
		{name: "broken", verdict: &workload.Verdict{}, with: 3},
		{name: "nothing tested", verdict: &workload.Verdict{Ready: true, NothingTested: true}, with: 3},
		{name: "broken although the check passed", verdict: &workload.Verdict{Check: passed}, with: 3},
		{name: "the check failed", verdict: &workload.Verdict{Ready: true, Check: failed}, without: 3, with: 3},
		{name: "a broken workload blocks the drain", err: drain.ErrReplicasDown, without: 1, with: 3},
		{name: "kluster failed", err: errors.New("no"), verdict: &workload.Verdict{}, without: 1, with: 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			a := newApp(command.Streams{Err: io.Discard}, command.Deps{})
			for exitCode, want := range map[bool]int{false: test.without, true: test.with} {
				if got := conclude(t.Context(), a, exitForVerdict(test.err, test.verdict, exitCode)); got != want {
					t.Errorf("--exit-code=%t: got status %d, want %d", exitCode, got, want)
				}
			}
		})
	}
}

func TestStrictImpliesExitCode(t *testing.T) {
	for _, test := range []struct {
		name  string
		flags verdictFlags
		want  int
	}{
		{name: "--exit-code", flags: verdictFlags{exitCode: true}},
		{name: "--strict", flags: verdictFlags{strict: true}, want: 3},
	} {
		t.Run(test.name, func(t *testing.T) {
			a := newApp(command.Streams{Err: io.Discard}, command.Deps{})
			verdict := &workload.Verdict{Ready: true, Warnings: []workload.Warning{{Text: "it logs errors"}}}

			if got := conclude(t.Context(), a, endWithVerdict(a, nil, verdict, test.flags)); got != test.want {
				t.Errorf("got status %d for a warning, want %d", got, test.want)
			}
		})
	}
}
