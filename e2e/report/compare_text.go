package report

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// maxSlowSpecs is the maximum number of specs listed under "Durations differ".
const maxSlowSpecs = 15

// Text formats the comparison for a terminal. It lists the reports, the specs whose results differ
// and the specs whose durations differ most.
func (c *Comparison) Text() string {
	var out strings.Builder
	t := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0) // a line without tabs ends a table
	columns := c.columns()
	tableRow(t, xslices.Map(columns, func(col column) string { return col.head })...)
	for _, r := range c.Reports {
		tableRow(t, xslices.Map(columns, func(col column) string { return col.of(r) })...)
	}
	for _, n := range c.NotRun {
		fmt.Fprintf(t, "not run: %s: %s\n", n.Name, oneLine(plain(n.Reason), 500))
	}
	for _, line := range c.Remarks {
		fmt.Fprintf(t, "note: %s\n", line)
	}
	c.textSpecs(t, StateDiffers, "Results differ:", len(c.Specs))
	c.textSpecs(t, DiffersAsExpected, "Results differ as expected:", len(c.Specs))
	c.textSpecs(t, TimeDiffers, "Durations differ:", maxSlowSpecs)
	if n := c.Count(Absent); n > 0 {
		fmt.Fprintf(t, "\n%s not in every report\n", plural(n, "spec is", "specs are"))
	}
	fmt.Fprintf(t, "\n%s\n", c.Headline())
	t.Flush() // writing to a strings.Builder cannot fail
	return out.String()
}

func tableRow(t io.Writer, cells ...string) { fmt.Fprintln(t, strings.Join(cells, "\t")) }

type column struct {
	head string
	of   func(Compared) string
}

// columns returns the table columns. The known-failure columns appear only if a report needs them.
func (c *Comparison) columns() []column {
	count := func(of func(Summary) int) func(Compared) string {
		return func(r Compared) string { return strconv.Itoa(of(r.Summary)) }
	}
	all := []column{
		{"REPORT", func(r Compared) string { return r.Name }},
		{"VERDICT", func(r Compared) string { return string(r.Summary.Verdict) }},
		{"PASSED", func(r Compared) string { return fmt.Sprintf("%d/%d", r.Summary.Passed, r.Summary.Planned) }},
		{"FAILED", count(func(s Summary) int { return s.Failed })},
	}
	if slices.ContainsFunc(c.Reports, func(r Compared) bool { return r.Summary.ExpectedFailures+r.Summary.UnexpectedPasses > 0 }) {
		all = append(all,
			column{"AS EXPECTED", count(func(s Summary) int { return s.ExpectedFailures })},
			column{"UNEXPECTED PASS", count(func(s Summary) int { return s.UnexpectedPasses })})
	}
	return append(all,
		column{"FLAKY", count(func(s Summary) int { return s.Flaky })},
		column{"OTHER", count(func(s Summary) int { return s.Skipped + s.Missing })},
		column{"WALL", func(r Compared) string { return shortSeconds(r.Summary.Seconds) }},
		column{"SPECS", func(r Compared) string { return shortSeconds(r.SpecSeconds) }},
		column{"RATIO", func(r Compared) string { return ratioText(r.Ratio) }})
}

func (c *Comparison) textSpecs(t io.Writer, d Difference, title string, most int) {
	specs := c.specsWith(d)
	if len(specs) == 0 {
		return
	}
	fmt.Fprintf(t, "\n%s\n", title)
	tableRow(t, append(xslices.Map(c.Reports, func(r Compared) string { return r.Name }), "SPEC")...)
	for n, s := range specs {
		if n == most {
			fmt.Fprintf(t, "and %d more\n", len(specs)-n)
			return
		}
		var cells []string
		for i, r := range s.Results {
			cells = append(cells, r.text(i > 0))
		}
		name := s.Name
		if len(s.DependsOn) > 0 {
			name += " (depends on " + strings.Join(s.DependsOn, " and ") + ")"
		}
		tableRow(t, append(cells, name)...)
	}
}

// text formats a result for a table cell, such as "passed 12s x1.50".
func (r Result) text(ratio bool) string {
	if r.State == "" {
		return "absent"
	}
	text := r.State.Words() + " " + shortSeconds(r.Seconds)
	if ratio && r.Ratio > 0 {
		text += " " + ratioText(r.Ratio)
	}
	return text
}

func ratioText(ratio float64) string {
	if ratio == 0 {
		return "-"
	}
	return fmt.Sprintf("x%.2f", ratio)
}
