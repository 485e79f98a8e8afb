package report

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// textLines is the maximum number of lines shown per failure message.
const textLines = 6

// Text returns a summary for a terminal: the specs that did not pass, with their messages, then the
// verdict.
func (r *Report) Text() string {
	var b strings.Builder
	for _, state := range []State{Failed, UnexpectedPass, Flaky} {
		for _, s := range r.InState(state) {
			b.WriteString(s.failureText())
		}
	}
	listSome(&b, r.skippedThemselves(), "that were skipped")
	listSome(&b, r.unfinished(), "that did not finish")
	for _, line := range r.notRunLines() {
		fmt.Fprintf(&b, "%s %s\n", mark[Missing], line)
	}
	for _, line := range r.leftOutLines() {
		fmt.Fprintf(&b, "%s %s\n", mark[Skipped], line)
	}
	for _, s := range r.InState(ExpectedFailure) {
		fmt.Fprintf(&b, "%s %s\n    %s\n", mark[ExpectedFailure], s.Name, s.Expectation.known())
	}
	if b.Len() > 0 {
		b.WriteString("\n")
	}

	for _, line := range r.remarks() {
		fmt.Fprintf(&b, "%s\n", line)
	}
	s := r.Summarize()
	fmt.Fprintf(&b, "%s: %s in %s", s.Verdict, s.Headline(), status.Short(r.Wall()))
	if r.Outside != nil {
		fmt.Fprintf(&b, "; %s", r.Outside)
	}
	return b.String() + "\n"
}

// messageText returns the spec's name and the start of its message.
func (s Spec) messageText() string {
	message, more := firstLines(s.Message(), textLines)
	if more {
		message += "\n..."
	}
	return mark[s.State] + " " + s.Name + "\n" + indent(message, "    ")
}

// failureText adds where the spec failed, why, and where its evidence is.
func (s Spec) failureText() string {
	a := s.Failure()
	if a == nil {
		return s.messageText()
	}
	details := a.details()
	if a.Evidence != "" {
		details += "evidence: " + a.Evidence + "\n"
	}
	return s.messageText() + nonEmptyLine.ReplaceAllString(details, "    $0")
}

// maxListedSpecs is the maximum number of skipped or missing specs listed by name.
const maxListedSpecs = 10

// listSome lists the first specs and counts the rest.
func listSome(b *strings.Builder, specs []Spec, rest string) {
	for i, s := range specs {
		if i == maxListedSpecs {
			fmt.Fprintf(b, "%s and %d more %s\n", mark[s.State], len(specs)-i, rest)
			return
		}
		b.WriteString(s.messageText())
	}
}

// unfinished returns the missing specs that could have run.
func (r *Report) unfinished() []Spec {
	return xslices.Filter(r.InState(Missing), func(s Spec) bool { return s.NotRun == "" })
}

// notRunLines returns a line for each reason why specs could not run.
func (r *Report) notRunLines() []string {
	return r.linesByReason("not run", func(s Spec) string { return s.NotRun })
}

// leftOutLines returns a line for each reason why the suite excludes specs.
func (r *Report) leftOutLines() []string {
	return r.linesByReason("excluded", func(s Spec) string { return s.LeftOut })
}

func (r *Report) linesByReason(what string, reasonOf func(Spec) string) []string {
	names := map[string][]string{}
	for _, s := range r.Specs {
		if reason := reasonOf(s); reason != "" {
			names[reason] = append(names[reason], s.Name)
		}
	}
	var lines []string
	for _, reason := range slices.Sorted(maps.Keys(names)) {
		which := names[reason][0]
		if more := len(names[reason]) - 1; more > 0 {
			which += " and " + plural(more, "other spec", "other specs")
		}
		lines = append(lines, fmt.Sprintf("%s: %s: %s", which, what, plain(reason)))
	}
	return lines
}

// shardLines returns the result of each shard of a merged report.
func (r *Report) shardLines() []string {
	return xslices.Map(r.Shards, func(s ShardRun) string {
		return fmt.Sprintf("shard %d/%d: %s in %s", s.Index, len(r.Shards), s.Summary.Headline(), status.Short(s.Ended.Sub(s.Started)))
	})
}

// mark maps each state to a symbol that is readable without color.
var mark = map[State]string{Passed: "✓", Failed: "✗", Flaky: "~", Skipped: "-", excluded: "-", Missing: "?", ExpectedFailure: "=", UnexpectedPass: "!"}

// remarks returns the caveats to show with the counts, one per line.
func (r *Report) remarks() []string {
	lines := slices.Concat(r.shardLines(), xslices.Map(r.Notes, plain))
	if r.Shard != nil {
		lines = append(lines, "shard "+r.Shard.String()+" of the suite; combine the shards with: kluster e2e merge")
	}
	if r.Interrupted != "" {
		lines = append(lines, "interrupted: "+plain(r.Interrupted))
	}
	if r.Resumed > 0 {
		lines = append(lines, fmt.Sprintf("resumed %s after an interruption", times(r.Resumed)))
	}
	for _, i := range r.Incidents {
		lines = append(lines, fmt.Sprintf("incident at %s: %s", i.Time.UTC().Format(time.TimeOnly), plain(i.Text)))
	}
	if r.Expectations != "" {
		lines = append(lines, "applied known failures from "+plain(r.Expectations))
	}
	if parts := r.standIns(); parts != "" {
		lines = append(lines, "used "+parts+" for upstream's images or binaries; see the report for details")
	}
	return lines
}

func times(n int) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}

func plural(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// indent prefixes each non-empty line and appends a newline.
func indent(text, prefix string) string {
	return nonEmptyLine.ReplaceAllString(text, prefix+"$0") + "\n"
}

var nonEmptyLine = regexp.MustCompile(`(?m)^.+`)
