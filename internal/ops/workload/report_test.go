package workload

import (
	"fmt"
	"strings"
	"testing"
)

func TestSummary(t *testing.T) {
	dns := Ref{kindDeployment, "kube-system", "coredns"}
	web := Ref{kindDeployment, "x", "web"}
	result := func(ref Ref, status Status) Result { return Result{Ref: ref, Status: status, System: ref == dns} }
	for _, tt := range []struct {
		name string
		all  []Result
		want string
	}{
		{"only kluster's", []Result{result(dns, StatusWorking)}, "the system workloads are ready again"},
		{"all work", []Result{result(dns, StatusWorking), result(web, StatusWorking)}, "1 of 1 workloads are ready again"},
		{
			"DNS is broken",
			[]Result{result(dns, StatusBroken), result(web, StatusWorking)},
			"1 system workload did not become ready again",
		},
		{
			"both are broken",
			[]Result{result(dns, StatusBroken), result(web, StatusBroken)},
			"1 of 1 workloads did not become ready again, nor did 1 system workload",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v := &Verdict{All: tt.all, Broken: make([]Broken, len(withStatus(tt.all, StatusBroken)))}
			v.Ready = len(v.Broken) == 0
			if got := v.summary(); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestTheTextOfABigClusterIsShort(t *testing.T) {
	v := &Verdict{Ready: true, Trial: true}
	for i := range 500 {
		v.All = append(v.All, Result{Ref: Ref{kindJob, "x", fmt.Sprint(i)}, Status: StatusNotTested, Reason: "it has finished"})
	}
	if got := textOf(v); strings.Count(got, "\n") != 2 || !strings.HasSuffix(got, "Job x/7 and 492 more\n") {
		t.Errorf("got %q, want two lines that name 8 Jobs", got)
	}
}

func TestAFailedCheckIsReported(t *testing.T) {
	v := &Verdict{Ready: true, Trial: true, Check: &UserCheck{Command: "make test", ExitCode: 2, Evidence: "./logs"}}
	const want = "warning: the check failed with status 2: make test; logs were saved to ./logs\n"
	if got := textOf(v); !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want the last line %q", got, want)
	}
}

func TestWarningsAndUntestedWorkloads(t *testing.T) {
	job := Ref{kindJob, "x", "import"}
	for _, tt := range []struct {
		name      string
		verdict   Verdict
		wantText  string
		wantFails bool
	}{
		{
			name: "every command prints its warnings", verdict: Verdict{Warnings: []Warning{{Ref: job, Text: "failed"}}},
			wantText: "warning: Job x/import: failed",
		},
		{
			name: "a warning fails a strict verdict", verdict: Verdict{Strict: true, Warnings: []Warning{{Ref: job}}},
			wantFails: true,
		},
		{
			name:     "so does an untested workload",
			verdict:  Verdict{Strict: true, All: []Result{{Ref: job, Status: StatusNotTested, Reason: "why"}}},
			wantText: "not tested (why): Job x/import", wantFails: true,
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v := &tt.verdict
			v.Ready = true
			if got := textOf(v); isUnproven(v) != tt.wantFails || !strings.Contains(got, tt.wantText) {
				t.Errorf("got isUnproven() = %t and %q, want %t and %q", isUnproven(v), got, tt.wantFails, tt.wantText)
			}
		})
	}
}

func TestOnlyAMatchIsAPossibleCause(t *testing.T) {
	broken := Broken{Ref: Ref{kindDeployment, "x", "web"}, Changes: []string{"it mounts /run", "a limit"}, PossibleCauses: []string{"a limit"}}
	v := &Verdict{Trial: true, Broken: []Broken{broken}, Differences: []string{"a sysctl"}}

	const want = "    it mounts /run\n    possible cause: a limit\n  also changed:\n    a sysctl\n"
	if got := textOf(v); !strings.HasSuffix(got, want) {
		t.Errorf("got\n%swant it to end with\n%s", got, want)
	}
}
