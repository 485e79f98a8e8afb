package report

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
)

// textLines is the maximum number of lines shown per failure message.
const textLines = 6

// Text returns a summary for a terminal: the specs that did not pass, with their messages, then the
// verdict.
func (r *Report) Text() string {
	var b strings.Builder
	for _, state := range []State{Failed, UnexpectedPass, Flaky, Skipped} {
		for _, s := range r.InState(state) {
			fmt.Fprintf(&b, "%s %s\n", mark[state], s.Name)
			message, more := firstLines(s.Message(), textLines)
			b.WriteString(indent(message, "    "))
			if more {
				b.WriteString("    ...\n")
			}
			if a := s.Failure(); a != nil && a.Evidence != "" {
				fmt.Fprintf(&b, "    evidence: %s\n", a.Evidence)
			}
		}
	}
	r.missingText(&b)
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
	fmt.Fprintf(&b, "%s: %s in %s\n", s.Verdict, s.Headline(), status.Short(r.Wall()))
	return b.String()
}

// maxMissingSpecs is the maximum number of missing specs listed by name.
const maxMissingSpecs = 10

// missingText lists the first missing specs and counts the rest.
func (r *Report) missingText(b *strings.Builder) {
	missing := r.InState(Missing)
	for i, s := range missing {
		if i == maxMissingSpecs {
			fmt.Fprintf(b, "%s and %d more that did not finish\n", mark[Missing], len(missing)-i)
			return
		}
		fmt.Fprintf(b, "%s %s\n    %s\n", mark[Missing], s.Name, s.Message())
	}
}

// mark maps each state to a symbol that is readable without color.
var mark = map[State]string{Passed: "✓", Failed: "✗", Flaky: "~", Skipped: "-", Missing: "?", ExpectedFailure: "=", UnexpectedPass: "!"}

// remarks returns the caveats to show with the counts, one per line.
func (r *Report) remarks() []string {
	var lines []string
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
		lines = append(lines, parts+" not from upstream; see the report for details")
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
