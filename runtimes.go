package kluster

import (
	"cmp"
	"context"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/ops/runtimeswap"
	"github.com/kluster-project/kluster/internal/ops/workload"
)

// SwapOptions configures [Cluster.SwapRuntime].
type SwapOptions struct {
	// Runtime is "containerd" (the default), "cri-o" or "cri-dockerd", with an optional version as in
	// "containerd@1.7". If OCIRuntime is empty, each
	// node keeps its own.
	Runtime, OCIRuntime string
	// Nodes names the nodes to swap. If it is empty, all nodes are swapped.
	Nodes []string
	// Force allows losing etcd quorum, and deleting pods that have no controller.
	Force bool
	// Check is a shell command line that tests your application, with the cluster's kubeconfig in
	// KUBECONFIG. If it fails before the swap, that is an error, and nothing is changed. Its result
	// after the swap is in the verdict.
	Check string
	// Timeout limits the swap of each node, and the wait for the workloads. It defaults to five minutes.
	Timeout time.Duration
	// Watch is how long every pod must keep working after the swap. It is at least ten seconds.
	Watch time.Duration
}

// SwapRuntime replaces the container runtime of nodes, one at a time, and waits for the workloads. A
// broken workload or a failed check gives [ErrWorkloads]. The verdict is returned in that case too.
func (c *Cluster) SwapRuntime(ctx context.Context, opt SwapOptions) (Verdict, error) {
	done, o, err := runtimeswap.Run(ctx, c.engine.env, runtimeswap.Options{
		Cluster: c.name, Nodes: opt.Nodes, Runtime: opt.Runtime, OCIRuntime: opt.OCIRuntime,
		Force: opt.Force, Check: opt.Check, Watch: opt.Watch, Timeout: cmp.Or(opt.Timeout, defaultTimeout),
	})

	verdict := verdictOf(o.Verdict)
	lost := xslices.FlatMap(done, func(s runtimeswap.Swapped) []string { return s.LostImages })
	verdict.LostImages = xslices.Distinct(lost)
	return verdict, c.conclude("swapped the runtime", o, err)
}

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

// conclude logs the outcome of an operation, and returns its error. work is the error of the change itself.
func (c *Cluster) conclude(done string, o outcome.Outcome, work error) error {
	o.Report(c.engine.env.Reporter)
	return markNotFound(o.Err(done, work))
}

// verdictOf returns the zero value for nil, which means that no node was changed.
func verdictOf(v *workload.Verdict) Verdict {
	if v == nil {
		return Verdict{}
	}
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
