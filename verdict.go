package kluster

import (
	"errors"

	"github.com/kluster-project/kluster/internal/ops/workload"
)

// Verdict says what a swap or a removal of nodes has shown about the workloads; see docs/runtimes.md.
type Verdict struct {
	// Broken lists the workloads that worked before the change, and no longer do.
	Broken []BrokenWorkload
	// NotTested lists the workloads about which the change has shown nothing. It includes those that
	// have nothing to run, like a finished Job.
	NotTested []WorkloadNote
	// NothingTested is true if a swap has tested none of your workloads, although one has pods to run.
	NothingTested bool
	// Warnings describes workloads that are not broken, but behave differently.
	Warnings []WorkloadNote
	// NotChecked lists what a swap could not find out, such as a pull from a registry that is down.
	NotChecked []WorkloadNote
	// Check is the result of [SwapOptions.Check] after the swap, or nil if it did not run.
	Check *CheckResult
	// LostImages names the images that could not be copied to the new runtime.
	LostImages []string
}

// Failed reports whether a workload is broken, none was tested, or the check failed.
func (v Verdict) Failed() bool {
	return len(v.Broken) > 0 || v.NothingTested || v.Check != nil && !v.Check.Passed
}

// BrokenWorkload is a workload that worked before a change, and no longer does.
type BrokenWorkload struct {
	Kind, Namespace, Name string
	// Cause describes the problem, and Line is the log line that best explains it.
	Cause, Line string
	// Changes lists the losses that can explain the problem, such as capabilities and sysctls.
	Changes []string
}

// WorkloadNote is a warning about a workload, or the reason why it was not tested.
type WorkloadNote struct {
	Kind, Namespace, Name string
	// Line is the log line that Text refers to, if there is one.
	Text, Line string
}

// CheckResult is the result of your own test command.
type CheckResult struct {
	Command  string
	Passed   bool
	ExitCode int
	// Evidence is the directory with the command's output and the cluster's logs, if the check failed.
	Evidence string
}

// conclude logs the verdict of an operation, which is nil if no node was changed, and returns it with
// the operation's error. Workloads that could not be checked are an error too.
func (c *Cluster) conclude(v *workload.Verdict, err error) (Verdict, error) {
	if v == nil {
		return Verdict{}, markNotFound(err)
	}
	v.Report(c.engine.env.Reporter)

	if v.Error != "" && err == nil {
		err = errors.New("checking the workloads: " + v.Error)
	}
	return verdictOf(v), err
}

func verdictOf(v *workload.Verdict) Verdict {
	verdict := Verdict{NothingTested: v.NothingTested, Check: (*CheckResult)(v.Check)}
	for _, b := range v.Broken {
		verdict.Broken = append(verdict.Broken, BrokenWorkload{
			Kind: b.Kind, Namespace: b.Namespace, Name: b.Name, Cause: b.Cause, Line: b.Line, Changes: b.Changes,
		})
	}
	for _, r := range v.All {
		if r.Status == workload.StatusNotTested {
			verdict.NotTested = append(verdict.NotTested, noteOf(r.Ref, r.Reason, ""))
		}
	}
	for _, w := range v.Warnings {
		verdict.Warnings = append(verdict.Warnings, noteOf(w.Ref, w.Text, w.Line))
	}
	for _, w := range v.NotChecked {
		verdict.NotChecked = append(verdict.NotChecked, noteOf(w.Ref, w.Text, w.Line))
	}
	return verdict
}

func noteOf(ref workload.Ref, text, line string) WorkloadNote {
	return WorkloadNote{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name, Text: text, Line: line}
}
