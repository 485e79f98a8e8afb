package chaos_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/cri"
)

// Findings holds the results of one or more runs of the suite.
type Findings struct {
	Machine string `json:"machine"`
	Rows    []Row  `json:"rows"`
}

// Read reads a JSON report. A missing file counts as an empty report.
func Read(path string) (Findings, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return Findings{}, nil
	}
	if err != nil {
		return Findings{}, err
	}
	var r Findings
	if err := json.Unmarshal(text, &r); err != nil {
		return Findings{}, fmt.Errorf("reading %s: %w", path, err)
	}
	return r, nil
}

// Put replaces the row with the same name, runtime and load balancer, or appends the row.
func (r *Findings) Put(row Row) {
	at := slices.IndexFunc(r.Rows, func(o Row) bool { return o.Name == row.Name && o.Runtime == row.Runtime && o.Balancer == row.Balancer })
	if at < 0 {
		r.Rows = append(r.Rows, row)
		return
	}
	r.Rows[at] = row
}

// Sort orders the rows to match names. Unlisted rows come last, in their current order.
func (r *Findings) Sort(names []string) {
	rank := func(row Row) int {
		if i := slices.Index(names, row.Name); i >= 0 {
			return i
		}
		return len(names)
	}
	slices.SortStableFunc(r.Rows, func(a, b Row) int { return rank(a) - rank(b) })
}

// Write writes BASE.json and BASE.md.
func (r Findings) Write(base string) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(base), 0o755); err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(base+".json", append(text, '\n'), 0o644),
		os.WriteFile(base+".md", []byte(r.Markdown()), 0o644),
	)
}

// column is a table column: its heading and a function that formats a row's cell.
type column struct {
	head string
	cell func(Row) string
}

// figures are the columns of the measurements table.
var figures = []column{
	{"fault", Row.title},
	{"first failure through the load balancer", func(r Row) string { return orNever(r.Detected) }},
	{"first node NotReady", func(r Row) string { return orNever(r.NotReady) }},
	{"longest gap before the fault", func(r Row) string { return r.Before.String() }},
	{"since: load balancer", func(r Row) string { return r.way(LoadBalancer).Gap.String() }},
	{"each control plane", Row.gaps},
	{"undone after", Row.lasted},
	{"then all Ready", func(r Row) string { return r.Ready.String() }},
	{"and all works", func(r Row) string { return r.Whole.String() }},
	{"leader changes", func(r Row) string { return fmt.Sprint(r.LeaderChanges) }},
	{"kluster node start", Row.started},
	{"pods of other nodes: answers, longest pause", Row.pods},
	{"neighbour's API: longest pause", func(r Row) string { return r.Neighbour.String() }},
	{"ops, failed, unknown", Row.ops},
}

// Markdown formats the report: first the budgets, then the measurements.
func (r Findings) Markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\n", r.Machine)
	line(&b, "fault", "must", "measured", "")
	line(&b, "---", "---", "---", "---")
	for _, row := range r.Rows {
		title := row.title()
		for _, budget := range row.Budgets {
			line(&b, title, budget.Must(), budget.Measured(), budget.Verdict())
			title = ""
		}
	}
	b.WriteString("\n")
	table(&b, figures, r.Rows)
	b.WriteString(r.remarks())
	return b.String()
}

// Unmet lists the unmet budgets, for printing at the end of the suite. It is empty for a report
// without rows.
func (r Findings) Unmet() string {
	all, unmet := 0, []string{}
	for _, row := range r.Rows {
		for _, budget := range row.Budgets {
			if all++; !budget.Met {
				unmet = append(unmet, fmt.Sprintf("  %s: %s, but it was %s\n", row.title(), budget.Must(), budget.Measured()))
			}
		}
	}
	switch {
	case all == 0:
		return ""
	case len(unmet) == 0:
		return fmt.Sprintf("All of %d budgets are met.\n", all)
	}
	return fmt.Sprintf("%d of %d budgets are unmet:\n%s", len(unmet), all, strings.Join(unmet, ""))
}

func table(b *strings.Builder, columns []column, rows []Row) {
	var heads, rules []string
	for _, c := range columns {
		heads, rules = append(heads, c.head), append(rules, "---")
	}
	line(b, heads...)
	line(b, rules...)
	for _, row := range rows {
		var cells []string
		for _, c := range columns {
			cells = append(cells, c.cell(row))
		}
		line(b, cells...)
	}
}

func line(b *strings.Builder, cells ...string) {
	fmt.Fprintf(b, "| %s |\n", strings.Join(cells, " | "))
}

// remarks lists consistency violations, restarts, leftovers and log messages, which do not fit in
// the tables.
func (r Findings) remarks() string {
	var b strings.Builder
	for _, row := range r.Rows {
		for _, remark := range []struct {
			what string
			list []string
		}{
			{"wrong", row.Wrong},
			{"restarted", row.Restarted},
			{"left behind", row.Left},
			{"outside", row.Outside},
			{"NotReady", row.NodesNotReady},
			{"said", slices.DeleteFunc([]string{row.Said}, func(s string) bool { return s == "" })},
		} {
			if len(remark.list) > 0 {
				fmt.Fprintf(&b, "- %s: %s: %s\n", row.title(), remark.what, strings.Join(remark.list, "; "))
			}
		}
	}
	if b.Len() == 0 {
		return ""
	}
	return "\n" + b.String()
}

// title returns the row's name, with the runtime and load balancer if they are not the defaults.
func (r Row) title() string {
	title := r.Name
	for _, chosen := range []string{r.Runtime, r.Balancer} {
		if chosen != "" && chosen != cri.Default && chosen != balancers[0] {
			title += " (" + chosen + ")"
		}
	}
	return title
}

func (r Row) lasted() string {
	if r.Lasted == 0 {
		return "heals by itself"
	}
	return r.Lasted.String()
}

// gaps formats the longest time without an acknowledged write for each direct route to a control
// plane node.
func (r Row) gaps() string {
	var list []string
	for _, w := range r.Ways {
		if w.Name != LoadBalancer {
			list = append(list, number(float64(w.Gap)))
		}
	}
	return strings.Join(list, ", ") + " s"
}

func (r Row) ops() string {
	ops, failed, unknown := 0, 0, 0
	for _, w := range r.Ways {
		ops, failed, unknown = ops+w.Ops, failed+w.Failed, unknown+w.Unknown
	}
	return fmt.Sprintf("%d, %d, %d", ops, failed, unknown)
}

func (r Row) started() string {
	if r.Started == nil {
		return ""
	}
	return r.Started.String()
}

func (r Row) pods() string {
	var list []string
	for _, p := range r.Pods {
		list = append(list, fmt.Sprintf("%d, %s", p.Answers, p.Pause))
	}
	return strings.Join(list, "; ")
}

func orNever(s *Seconds) string {
	if s == nil {
		return "never"
	}
	return s.String()
}
