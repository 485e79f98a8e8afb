package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// states lists the spec states in display order.
var states = []State{Failed, UnexpectedPass, Flaky, Missing, Skipped, ExpectedFailure, Passed}

// Verdict is the overall outcome of a run.
type Verdict string

// Verdicts. If several apply, the first one listed wins.
const (
	VerdictFailed Verdict = "failed" // a spec failed or passed unexpectedly
	// VerdictIncomplete means that no spec failed, but results are missing. The run was interrupted, a
	// planned spec did not finish, a conformance spec was skipped, or no spec ran.
	VerdictIncomplete Verdict = "incomplete"
	VerdictFlaky      Verdict = "flaky" // all specs passed, some only on rerun
	VerdictOK         Verdict = "ok"    // all specs passed or failed as expected
)

// Summary holds a report's verdict and spec counts.
type Summary struct {
	Verdict Verdict `json:"verdict"`
	Planned int     `json:"planned"`
	// Executed counts the specs that passed, failed or were flaky. It includes expected failures and
	// unexpected passes.
	Executed int `json:"executed"`
	Passed   int `json:"passed"`
	Failed   int `json:"failed"`
	Flaky    int `json:"flaky"`
	Skipped  int `json:"skipped"`
	Missing  int `json:"missing"`
	// LeftOut counts the specs that the suite excludes. Skipped does not count them.
	LeftOut int `json:"leftOut,omitempty"`
	// NotRun counts those missing specs that could not run; see Spec.NotRun.
	NotRun int `json:"notRun,omitempty"`
	// ExpectedFailures and UnexpectedPasses count the specs that are listed as known failures.
	// Those specs are not counted in Failed or Passed.
	ExpectedFailures int `json:"expectedFailures,omitempty"`
	UnexpectedPasses int `json:"unexpectedPasses,omitempty"`
	// Unproven counts the skipped and missing conformance specs. It does not count specs that the
	// suite excludes on purpose.
	Unproven int `json:"unproven"`
	// Seconds is the wall time of the run.
	Seconds float64 `json:"seconds"`
}

// Summarize counts the specs and determines the verdict.
func (r *Report) Summarize() Summary {
	s := Summary{Planned: len(r.Specs), Seconds: r.Wall().Seconds()}
	for _, spec := range r.Specs {
		if spec.LeftOut != "" {
			s.LeftOut++
			continue
		}
		*s.count(spec.State)++
		if spec.NotRun != "" {
			s.NotRun++
		}
		if spec.Conformance() && (spec.State == Skipped || spec.State == Missing) {
			s.Unproven++
		}
	}
	s.Executed = s.Passed + s.Failed + s.Flaky + s.ExpectedFailures + s.UnexpectedPasses
	switch {
	case r.Shard != nil && s.Planned == 0: // the other shards have all specs
		s.Verdict = VerdictOK
	case s.Failed > 0, s.UnexpectedPasses > 0:
		s.Verdict = VerdictFailed
	case s.Executed == 0, s.Missing > 0, s.Unproven > 0, r.Interrupted != "":
		s.Verdict = VerdictIncomplete
	case s.Flaky > 0:
		s.Verdict = VerdictFlaky
	default:
		s.Verdict = VerdictOK
	}
	return s
}

func (s *Summary) count(state State) *int {
	counts := map[State]*int{
		Passed: &s.Passed, Failed: &s.Failed, Flaky: &s.Flaky, Skipped: &s.Skipped,
		ExpectedFailure: &s.ExpectedFailures, UnexpectedPass: &s.UnexpectedPasses,
	}
	return cmp.Or(counts[state], &s.Missing)
}

// Of returns the number of specs in the given state.
func (s Summary) Of(state State) int { return *s.count(state) }

// Headline returns a one-line summary with all non-zero counts.
func (s Summary) Headline() string {
	words := s.passed()
	s.Missing -= s.NotRun
	for _, state := range states {
		if n := s.Of(state); n > 0 && state != Passed {
			words += fmt.Sprintf(", %d %s", n, state.Words())
		}
	}
	if s.NotRun > 0 {
		words += fmt.Sprintf(", %d not run", s.NotRun)
	}
	if s.LeftOut > 0 {
		words += fmt.Sprintf(", %d excluded", s.LeftOut)
	}
	return words
}

func (s Summary) passed() string {
	switch {
	case s.Planned == 0:
		return "no specs were planned"
	case s.Passed == s.Planned && s.Planned > 1:
		return fmt.Sprintf("all %d specs passed", s.Planned)
	default:
		return fmt.Sprintf("%d of %s passed", s.Passed, plural(s.Planned, "spec", "specs"))
	}
}

// Wall returns the wall-clock duration of the run. It leaves out the times in which no shard ran.
func (r *Report) Wall() time.Duration {
	if len(r.Shards) == 0 {
		return max(0, r.Ended.Sub(r.Started))
	}
	byStart := func(a, b ShardRun) int { return a.Started.Compare(b.Started) }
	var total time.Duration
	var covered time.Time
	for _, shard := range slices.SortedFunc(slices.Values(r.Shards), byStart) {
		if shard.Started.After(covered) {
			covered = shard.Started
		}
		if shard.Ended.After(covered) {
			total += shard.Ended.Sub(covered)
			covered = shard.Ended
		}
	}
	return total
}

// Conformance reports whether s is a conformance spec.
func (s Spec) Conformance() bool {
	return slices.Contains(s.Labels, "Conformance") || strings.Contains(s.Name, "[Conformance]")
}

// Seconds returns the duration of the last attempt, or 0 if the spec never ran.
func (s Spec) Seconds() float64 {
	if len(s.Attempts) == 0 {
		return 0
	}
	return s.Attempts[len(s.Attempts)-1].Seconds
}

// Failure returns the first attempt that did not pass, or nil.
func (s Spec) Failure() *Attempt {
	for i, a := range s.Attempts {
		if a.State != "passed" {
			return &s.Attempts[i]
		}
	}
	return nil
}

// Message explains why the spec's state is not Passed. It returns "" for a passed spec.
func (s Spec) Message() string {
	a := s.Failure()
	switch {
	case s.State == Passed:
		return ""
	case s.LeftOut != "":
		return "excluded: " + s.LeftOut
	case s.NotRun != "":
		return "not run: " + plain(s.NotRun)
	case s.State == UnexpectedPass:
		return "passed, but is on the list of known failures: " + s.Expectation.text()
	case s.State == ExpectedFailure:
		return s.Expectation.known() + "\n" + Spec{State: Failed, Attempts: s.Attempts}.Message()
	case len(s.Attempts) == 0:
		return "planned but never ran"
	case a == nil:
		return fmt.Sprintf("%s, though no attempt failed", s.State)
	case a.Message != "":
		return plain(a.Message)
	case a.State == "":
		return "started but never finished"
	default:
		return a.State + ", without a message"
	}
}

// details returns the place and the likely cause of the attempt's failure, one per line.
func (a Attempt) details() string {
	var b strings.Builder
	if a.Location != "" {
		fmt.Fprintf(&b, "at %s\n", plain(a.Location))
	}
	if a.Cause != "" {
		fmt.Fprintf(&b, "likely cause: %s\n", plain(a.Cause))
	}
	return b.String()
}

// InState returns the specs in the given state, in report order.
func (r *Report) InState(state State) []Spec {
	return xslices.Filter(r.Specs, func(s Spec) bool { return s.State == state })
}

// skippedThemselves returns the skipped specs that the suite does not exclude.
func (r *Report) skippedThemselves() []Spec {
	return xslices.Filter(r.InState(Skipped), func(s Spec) bool { return s.LeftOut == "" })
}

// StandIns returns the binaries and images that differ from the upstream artifacts.
func (r *Report) StandIns() []Part {
	return xslices.Filter(r.Parts, func(p Part) bool { return p.StandIn != "" })
}

// standIns counts the binaries and images that differ from upstream's, as in "3 stand-ins". It returns ""
// if there are none.
func (r *Report) standIns() string {
	n := len(mergeParts(r.StandIns()))
	if n == 0 {
		return ""
	}
	return plural(n, "stand-in", "stand-ins")
}

// mergedPart is a binary or image with all of its digests. An image can have several, because
// container runtimes report different digests for the same image.
type mergedPart struct {
	Part
	Digests []string
}

// mergeParts groups the binaries and images that differ only in their digest.
func mergeParts(parts []Part) []mergedPart {
	var all []mergedPart
	for _, p := range parts {
		at := slices.IndexFunc(all, func(o mergedPart) bool { return o.Name == p.Name && o.Version == p.Version && o.StandIn == p.StandIn })
		if at < 0 {
			at, all = len(all), append(all, mergedPart{Part: p})
		}
		all[at].Digests = append(all[at].Digests, p.Digest)
	}
	return all
}

// Versions returns the distinct Kubernetes versions of the clusters.
func (r *Report) Versions() []string {
	return xslices.Distinct(xslices.Map(r.Clusters, func(c Cluster) string { return c.Kubernetes }))
}

func (r *Report) nodes() []Node {
	return xslices.FlatMap(r.Clusters, func(c Cluster) []Node { return c.Nodes })
}
