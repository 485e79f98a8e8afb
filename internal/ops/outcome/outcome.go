// Package outcome derives a command's last line, its error and so its exit status from what it did to a cluster.
package outcome

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/ops/workload"
)

// Outcome is the state in which a command has left a cluster. Commands embed it in their JSON.
type Outcome struct {
	// Verdict says what happened to the workloads. It covers the whole command.
	Verdict *workload.Verdict `json:"verdict,omitempty"`
	// NotReady lists what the command has left not ready.
	NotReady ready.Problems `json:"notReady,omitempty"`
	// AlreadyBroken lists what was broken or stopped before the command, and still is.
	AlreadyBroken ready.Problems `json:"alreadyBroken,omitempty"`
}

// Policy selects the verdicts that give status 3.
type Policy int

// The values of Policy. Each includes the one before, except Never.
const (
	// IfBroken fails if a workload is broken.
	IfBroken Policy = iota
	// IfUnproven also fails if the workloads could not be checked, or none was tested.
	IfUnproven
	// IfDoubtful also fails on a warning, and on any workload that was not tested.
	IfDoubtful
	// Never fails only for the user's own check.
	Never
)

// Summary has a command's own words for its last line.
type Summary struct {
	// Done says what the command did, such as "restarted cluster dev in 20s".
	Done string
	// Ready replaces Done if nothing is wrong with the cluster. It may be empty.
	Ready string
}

// The errors of Conclude wrap one of these.
var (
	ErrWorkloads = failure.New("the workloads have not passed", failure.Exit(failure.CodeTests))
	ErrNotReady  = errors.New("the cluster is not ready")
)

// Conclude returns either the last line of a command or its error. work is the error of the change itself.
func (o Outcome) Conclude(summary Summary, work error, policy Policy) (string, error) {
	if errors.Is(work, drain.ErrReplicasDown) && policy != Never {
		return "", fmt.Errorf("%w: %w", ErrWorkloads, work)
	}
	if work != nil {
		return "", work
	}

	if err := o.err(policy); err != nil {
		return "", fmt.Errorf("%s, but %w", summary.Done, err)
	}
	switch {
	case o.Verdict != nil && len(o.Verdict.Broken) > 0:
		return summary.Done + ", but " + o.Verdict.BrokenText(), nil
	case len(o.AlreadyBroken) > 0:
		return fmt.Sprintf("%s; not ready before or since: %s", summary.Done, o.AlreadyBroken), nil
	}
	return cmp.Or(summary.Ready, summary.Done), nil
}

// Err is Conclude for a caller without flags and without a last line.
func (o Outcome) Err(done string, work error) error {
	_, err := o.Conclude(Summary{Done: done}, work, IfBroken)
	return err
}

func (o Outcome) err(policy Policy) error {
	if why := whyFailed(o.Verdict, policy); why != "" {
		return fmt.Errorf("%w: %s", ErrWorkloads, why)
	}
	if o.Verdict != nil && o.Verdict.Error != "" {
		return fmt.Errorf("%w: cannot check the workloads: %s", ErrNotReady, o.Verdict.Error)
	}
	return o.NotReady.Err(ErrNotReady)
}

// whyFailed returns why a verdict gives status 3, or "".
func whyFailed(v *workload.Verdict, policy Policy) string {
	switch {
	case v == nil:
		return ""
	case len(v.Broken) > 0 && policy != Never:
		return v.BrokenText()
	case v.Check != nil && !v.Check.Passed:
		return "your check failed"
	case policy == IfBroken, policy == Never:
		return ""
	case v.Error != "":
		return "they cannot be checked: " + v.Error
	case v.NothingTested:
		return "none was tested"
	case policy == IfDoubtful && v.HasDoubts():
		return "one has a warning, or was not fully tested"
	}
	return ""
}

// Report prints the verdict, and the hints for what was already broken. The last line follows it.
func (o Outcome) Report(to status.Reporter) {
	o.Verdict.Report(to)
	for _, hint := range xslices.Distinct(xslices.FlatMap(o.AlreadyBroken, func(p ready.Problem) []string { return p.Hints })) {
		to.Note("hint: %s", hint)
	}
}
