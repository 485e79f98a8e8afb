package e2ecmd

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/ops/e2erun"
)

func TestInvalidCommandFlags(t *testing.T) {
	for _, test := range []struct {
		name string
		args []string
		want string
	}{
		{"empty", []string{"--command", " "}, "--command must not be empty"},
		{"missing script", []string{"--command", "./no-such-test.sh"}, `--command: cannot run "./no-such-test.sh"`},
		{"unquoted", []string{"--command", "make", "test"}, `unexpected argument "test"`},
		{"test arguments", []string{"--command", "exit", "--", "--v=4"}, `unexpected argument "--v=4"`},
		{"suite", []string{"--command", "exit", "--suite", "smoke"}, "--suite cannot be used with --command"},
		{"focus", []string{"--command", "exit", "--focus", "Pods"}, "--focus cannot be used with --command"},
		{"reruns", []string{"--command", "exit", "--rerun-failed", "1"}, "--rerun-failed cannot be used with --command"},
		{"known failures", []string{"--command", "exit", "--expectations", "none"}, "--expectations cannot be used"},
	} {
		t.Run(test.name, func(t *testing.T) {
			cmd := newE2EMatrixCmd(quietApp(), func(context.Context, *app, *e2eMatrixOptions) error { return nil })
			cmd.SetArgs(test.args)
			err := cmd.ExecuteContext(t.Context())
			if failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v with status %d, want %q with status 2", err, failure.Code(err), test.want)
			}
		})
	}
}

func TestCommandVerdictNamesCausesAndEvidence(t *testing.T) {
	outcome := func(name string, state report.State, attempt report.Attempt) e2erun.Outcome {
		spec := report.Spec{Name: "./test.sh", State: state, Attempts: []report.Attempt{attempt}}
		result := &report.Report{Suite: e2erun.CommandSuite, Specs: []report.Spec{spec}}
		return e2erun.Outcome{Combination: e2erun.Combination{Name: name}, Report: result}
	}
	m := &e2erun.Matrix{Outcomes: []e2erun.Outcome{
		outcome("a", report.Passed, report.Attempt{State: "passed"}),
		outcome("b", report.Failed, report.Attempt{State: "failed", Message: "exit status 7", Evidence: "evidence"}),
		outcome("c", report.Failed, report.Attempt{State: "failed", Message: "not ready\n  pod web: Pending"}),
		{Combination: e2erun.Combination{Name: "d"}},
	}}

	err := withEvidence(matrixVerdict(m, false), m, "r")
	if want := "b: exit status 7; c: not ready; d: did not run"; fmt.Sprint(err) != want || failure.Code(err) != failure.CodeTests {
		t.Errorf("got %q with status %d, want %q with status 3", err, failure.Code(err), want)
	}
	want := []string{"see the evidence of b in " + filepath.Join("r", "b", "evidence")}
	if diff := cmp.Diff(want, failure.Hints(err)); diff != "" {
		t.Errorf("hints (-want +got):\n%s", diff)
	}
}
