package workload

import (
	"fmt"
	"slices"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// These keep the text short for a big cluster. JSON has all.
const (
	mostDetails = 20
	mostNames   = 8
)

// users returns the results of the user's workloads, except the idle ones.
func (v *Verdict) users() []Result {
	return xslices.Filter(v.All, func(r Result) bool { return !r.System && !r.Idle })
}

func withStatus(all []Result, wanted Status) []Result {
	return xslices.Filter(all, func(r Result) bool { return r.Status == wanted })
}

// summary counts the user's workloads, and kluster's own only if there are no others or one is broken.
func (v *Verdict) summary() string {
	if v.Error != "" {
		return "cannot check the workloads: " + v.Error
	}
	users := v.users()
	if !v.Trial && !v.Strict { // the command is not meant to test them
		users = xslices.Filter(users, func(r Result) bool { return r.Status != StatusNotTested })
	}
	broken := len(withStatus(users, StatusBroken))
	ownBroken := len(v.Broken) - broken

	var text string
	switch {
	case len(users) == 0 && v.Ready:
		return "the system workloads are ready again"
	case broken == 0 && ownBroken > 0:
		return fmt.Sprintf("%s did not become ready again", status.Count(ownBroken, "system workload"))
	case broken > 0 && slices.ContainsFunc(v.Broken, Broken.looksReady):
		text = fmt.Sprintf("%d of %d workloads are broken", broken, len(users))
	case broken > 0:
		text = fmt.Sprintf("%d of %d workloads did not become ready again", broken, len(users))
	default:
		text = fmt.Sprintf("%d of %d workloads are ready again", len(withStatus(users, StatusWorking)), len(users))
	}
	if ownBroken > 0 {
		text += fmt.Sprintf(", nor did %s", status.Count(ownBroken, "system workload"))
	}
	if untested := len(withStatus(users, StatusNotTested)); untested > 0 {
		text += fmt.Sprintf("; %d not tested", untested)
	}
	return text
}

// looksReady is also true for a workload that runs only because its node has the image.
func (b Broken) looksReady() bool {
	return b.FailsMeasurement || b.Pod == nil && b.WantedPods > 0 && b.ReadyPods == b.WantedPods
}

// Report prints the verdict, if there is one.
func (v *Verdict) Report(to status.Reporter) {
	switch {
	case v == nil:
		return
	case v.Ready && !v.NothingTested:
		to.Note("%s", v.summary())
	default:
		to.Note("warning: %s", v.summary())
	}

	v.reportBroken(to)
	reportWarnings(to, "warning", "further warnings", v.Warnings)
	v.reportDifferences(to)
	reportWarnings(to, "not checked", "also not checked", v.NotChecked)
	if v.Trial || v.Strict {
		v.reportOthers(to)
	}
	v.reportLimits(to)
	v.Check.report(to)
	for _, undo := range v.Undo {
		to.Note("to go back, run: %s", undo)
	}
}

func (v *Verdict) reportBroken(to status.Reporter) {
	for i, b := range v.Broken {
		switch {
		case i == mostDetails:
			to.Note("  also broken: %s", names(xslices.Map(v.Broken[i:], func(b Broken) Ref { return b.Ref })))
			return
		case b.isBatch():
			to.Note("  %s: %s", b.Ref, b.Cause)
		default:
			to.Note("  %s (%d of %d ready): %s", b.Ref, b.ReadyPods, b.WantedPods, b.Cause)
		}
		reportLine(to, b.Line)
		for _, change := range b.Changes {
			if !slices.Contains(b.PossibleCauses, change) {
				to.Note("    %s", change)
			}
		}
		reportPossibleCauses(to, b.PossibleCauses)
	}
}

func (v *Verdict) reportDifferences(to status.Reporter) {
	if len(v.Differences) > 0 {
		to.Note("  also changed:")
	}
	for _, line := range v.Differences {
		to.Note("    %s", line)
	}
}

func reportWarnings(to status.Reporter, label, restLabel string, warnings []Warning) {
	for i, w := range warnings {
		if i == mostDetails {
			to.Note("  %s: %s", restLabel, names(xslices.Map(warnings[i:], func(w Warning) Ref { return w.Ref })))
			return
		}
		to.Note("  %s: %s: %s", label, w.Ref, w.Text)
		reportLine(to, w.Line)
		reportPossibleCauses(to, w.PossibleCauses)
	}
}

func reportLine(to status.Reporter, line string) {
	if line != "" {
		to.Note("    log: %s", line)
	}
}

func reportPossibleCauses(to status.Reporter, causes []string) {
	for _, cause := range causes {
		to.Note("    possible cause: %s", cause)
	}
}

// reportLimits says what a trial without the user's own test has shown about the working workloads.
func (v *Verdict) reportLimits(to status.Reporter) {
	if !v.Trial || v.Check != nil || len(withStatus(v.users(), StatusWorking)) == 0 {
		return
	}
	which := "the pods"
	if len(v.Broken) > 0 {
		which = "the other pods"
	}
	to.Note("%s stayed Ready for %.0f seconds, but kluster cannot see wrong answers", which, v.Watch.Seconds())
	to.Note("to run your own test before and after the change, add: --check COMMAND")
}

// reportOthers names the workloads that work again, and those that were not tested.
func (v *Verdict) reportOthers(to status.Reporter) {
	if again := xslices.Filter(v.All, func(r Result) bool { return r.WasBroken && r.isBack() }); len(again) > 0 {
		to.Note("  working again: %s", names(xslices.Map(again, refOf)))
	}

	reportByReason(to, "not tested", withStatus(v.users(), StatusNotTested))
	reportByReason(to, "nothing to test", xslices.Filter(v.All, func(r Result) bool { return r.Idle && !r.System }))

	if len(v.Move) > 0 {
		to.Note("to test workloads on the changed nodes, move their pods there, and then repeat this command:")
	}
	for _, command := range v.Move {
		to.Note("  %s", command)
	}
}

func reportByReason(to status.Reporter, label string, results []Result) {
	for _, reason := range xslices.Distinct(xslices.Map(results, func(r Result) string { return r.Reason })) {
		same := xslices.Filter(results, func(r Result) bool { return r.Reason == reason })
		to.Note("  %s (%s): %s", label, reason, names(xslices.Map(same, refOf)))
	}
}

func refOf(r Result) Ref { return r.Ref }

func names(refs []Ref) string { return status.Few(xslices.Map(refs, Ref.String), mostNames) }

func (u *UserCheck) report(to status.Reporter) {
	switch {
	case u == nil:
	case u.Passed:
		to.Note("the check passed: %s", u.Command)
	case u.Evidence == "":
		to.Note("warning: the check failed with status %d: %s", u.ExitCode, u.Command)
	default:
		to.Note("warning: the check failed with status %d: %s; logs were saved to %s", u.ExitCode, u.Command, u.Evidence)
	}
}
