package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
)

// These limits keep the summary short. GitHub allows at most 1 MiB per step summary.
const (
	markdownSpecs   = 20
	markdownMessage = 2 << 10
)

// Markdown returns a short summary for a GitHub Actions step: the verdict, then the specs that did
// not pass, with their messages.
func (r *Report) Markdown() string {
	s := r.Summarize()
	var b strings.Builder
	fmt.Fprintf(&b, "### %s e2e %s: %s\n\n", verdictMark[s.Verdict], inline(r.Suite), s.Headline())
	if r.Selection != "" {
		fmt.Fprintf(&b, "%s\n\n", inline(oneLine(r.Selection, maxSelection)))
	}
	fmt.Fprintf(&b, "%s\n", strings.Join(r.facts(), " · "))
	remarks := slices.Concat(r.remarks(), r.notRunLines(), r.leftOutLines())
	if r.Outside != nil {
		remarks = append(remarks, r.Outside.String())
	}
	for _, line := range remarks {
		fmt.Fprintf(&b, "\n> %s\n", inline(line))
	}
	left := markdownSpecs
	for _, state := range []State{Failed, UnexpectedPass, Flaky, Missing, Skipped, ExpectedFailure} {
		left -= r.markdownSpecs(&b, state, left)
	}
	return b.String()
}

var verdictMark = map[Verdict]string{VerdictOK: "✅", VerdictFailed: "❌", VerdictFlaky: "⚠️", VerdictIncomplete: "⚠️"}

// facts returns short phrases that describe the run.
func (r *Report) facts() []string {
	var facts []string
	if v := r.Versions(); len(v) > 0 {
		facts = append(facts, "Kubernetes "+strings.Join(v, ", "))
	}
	if len(r.Shards) > 0 {
		facts = append(facts, plural(len(r.Shards), "shard", "shards"))
	}
	if nodes := len(r.nodes()); nodes > 0 {
		facts = append(facts, plural(len(r.Clusters), "cluster", "clusters"), plural(nodes, "node", "nodes"))
	}
	facts = append(facts, plural(r.Procs, "process", "processes"))
	if r.Seed != 0 { // a test command has none
		facts = append(facts, fmt.Sprintf("seed %d", r.Seed))
	}
	return append(facts, r.Started.UTC().Format(time.DateTime)+" UTC", status.Short(r.Wall()))
}

// markdownSpecs writes the specs in the given state, up to a limit, and returns the number written.
func (r *Report) markdownSpecs(b *strings.Builder, state State, most int) int {
	specs := r.InState(state)
	switch state { // the remarks have the others
	case Missing:
		specs = r.unfinished()
	case Skipped:
		specs = r.skippedThemselves()
	default:
	}
	if len(specs) == 0 {
		return 0
	}
	fmt.Fprintf(b, "\n#### %d %s\n\n", len(specs), state.Words())
	for i, s := range specs {
		if i >= most {
			fmt.Fprintf(b, "- and %d more\n", len(specs)-i)
			return i
		}
		fmt.Fprintf(b, "- %s", inline(s.Name))
		if len(s.Attempts) > 0 {
			fmt.Fprintf(b, " (%s)", shortSeconds(s.Seconds()))
		}
		b.WriteString("\n")
		message := clip(strings.TrimSpace(s.Message()), markdownMessage)
		if a := s.Failure(); a != nil && state != Skipped {
			message = strings.TrimSpace(message + "\n" + a.details())
		}
		fence := fenceFor(message)
		b.WriteString(indent(fence+"text\n"+message+"\n"+fence, "  "))
	}
	return len(specs)
}

// fenceFor returns a code fence that does not occur in text.
func fenceFor(text string) string {
	fence := "```"
	for strings.Contains(text, fence) {
		fence += "`"
	}
	return fence
}

var inlineEscapes = strings.NewReplacer(
	`\`, `\\`, "`", "\\`", "*", `\*`, "_", `\_`, "[", `\[`, "]", `\]`, "<", "&lt;", ">", "&gt;", "#", `\#`, "|", `\|`, "~", `\~`, "@", "&#64;", "\n", " ")

// inline escapes text so that Markdown renders it literally.
func inline(text string) string { return inlineEscapes.Replace(plain(text)) }
