package report

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// ComparisonKind is the value of the "kind" field in a comparison's JSON.
const ComparisonKind = "E2EComparison"

// Two durations count as different only if they reach both thresholds: a minimum ratio and a
// minimum difference in seconds.
const (
	slowerRatio   = 2
	slowerSeconds = 5
)

// Named pairs a report with the name that a comparison shows for it.
type Named struct {
	Name   string
	Report *Report
	// Fields holds the test matrix settings that were used to create the report's clusters.
	Fields map[string]string
}

// NotRun describes a run that produced no report.
type NotRun struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// Difference classifies how a spec's results differ between reports.
type Difference string

// Kinds of difference. If several apply, the first one listed wins.
const (
	StateDiffers Difference = "state" // passed in some reports but not in others
	// DiffersAsExpected means that the results differ, but only because of known failures.
	DiffersAsExpected Difference = "expected"
	Absent            Difference = "absent" // not planned in some reports
	TimeDiffers       Difference = "time"   // much slower in some report
	Same              Difference = "same"
)

// differences lists the kinds of difference in display order.
var differences = []Difference{StateDiffers, DiffersAsExpected, Absent, TimeDiffers, Same}

// Comparison compares several reports, using the first as the baseline.
type Comparison struct {
	APIVersion string     `json:"apiVersion"`
	Kind       string     `json:"kind"`
	Reports    []Compared `json:"reports"`
	// NotRun lists the runs that produced no report.
	NotRun []NotRun `json:"notRun,omitempty"`
	// Remarks lists caveats for the comparison, such as different Kubernetes versions.
	Remarks []string `json:"remarks,omitempty"`
	// Specs is sorted with the most significant differences first.
	Specs []ComparedSpec `json:"specs"`
}

// Compared summarizes one report in a comparison.
type Compared struct {
	Name       string   `json:"name"`
	Suite      string   `json:"suite"`
	Kubernetes []string `json:"kubernetes,omitempty"`
	Runtimes   []string `json:"runtimes,omitempty"`
	Procs      int      `json:"procs"`
	Summary    Summary  `json:"summary"`
	// SpecSeconds is the total duration of the specs that passed in every report.
	SpecSeconds float64 `json:"specSeconds"`
	// Ratio is SpecSeconds relative to the first report, or 0 if undefined.
	Ratio float64 `json:"ratio,omitempty"`
}

// ComparedSpec holds one spec's results across all reports.
type ComparedSpec struct {
	Name       string     `json:"name"`
	Difference Difference `json:"difference"`
	// DependsOn is the smallest set of test matrix settings that predicts whether the spec passes.
	DependsOn []string `json:"dependsOn,omitempty"`
	// Results has one entry per report, in order.
	Results []Result `json:"results"`
}

// Result is the outcome of a spec in one report.
type Result struct {
	State   State   `json:"state,omitempty"` // empty if the spec was not planned
	Seconds float64 `json:"seconds"`
	// Ratio is the duration divided by the spec's duration in the first report. It is set only if the
	// spec passed in both reports.
	Ratio float64 `json:"ratio,omitempty"`
	// Message is a one-line reason why the spec did not pass.
	Message string `json:"message,omitempty"`
}

// LoadAll reads reports for comparison. Each report is named after its directory, or after its path
// if the directory names collide.
func LoadAll(paths ...string) ([]Named, error) {
	var all []Named
	taken := map[string]int{}
	for _, path := range paths {
		r, dir, err := Load(path)
		if err != nil {
			return nil, err
		}
		dir, err = filepath.Abs(dir)
		if err != nil {
			return nil, fmt.Errorf("reading report: %w", err)
		}
		all = append(all, Named{Name: filepath.Base(dir), Report: r})
		taken[filepath.Base(dir)]++
	}
	for i, n := range all {
		if taken[n.Name] > 1 {
			all[i].Name = paths[i]
		}
	}
	return all, nil
}

// Compare compares two or more reports, using the first as the baseline.
func Compare(reports ...Named) (*Comparison, error) {
	if len(reports) < 2 {
		return nil, failure.New("a comparison requires at least two reports", failure.Exit(failure.CodeUsage))
	}
	return CompareRuns(nil, reports...)
}

// CompareRuns is like Compare but also records runs that produced no report. It requires at least
// one report.
func CompareRuns(notRun []NotRun, reports ...Named) (*Comparison, error) {
	c := &Comparison{APIVersion: APIVersion, Kind: ComparisonKind, NotRun: notRun}
	for i, n := range reports {
		if slices.ContainsFunc(reports[:i], func(other Named) bool { return other.Name == n.Name }) {
			return nil, failure.New(fmt.Sprintf("report %s is specified twice", n.Name), failure.Exit(failure.CodeUsage))
		}
		c.Reports = append(c.Reports, n.summary())
	}
	c.specs(reports)
	c.sums()
	c.remarks(reports)
	return c, nil
}

func (n Named) summary() Compared {
	runtimes := xslices.Distinct(xslices.Map(n.Report.nodes(), func(node Node) string { return node.Runtime }))
	r := n.Report
	return Compared{Name: n.Name, Suite: r.Suite, Kubernetes: r.Versions(), Runtimes: runtimes, Procs: r.Procs, Summary: r.Summarize()}
}

// occurrence distinguishes specs with the same name, which Ginkgo allows.
type occurrence struct {
	name string
	n    int
}

// specs fills c.Specs with each spec's results from all reports. Specs are matched by name.
func (c *Comparison) specs(reports []Named) {
	results := map[occurrence][]Result{}
	for i, n := range reports {
		seen := map[string]int{}
		for _, s := range n.Report.Specs {
			key := occurrence{s.Name, seen[s.Name]}
			seen[s.Name]++
			if results[key] == nil {
				results[key] = make([]Result, len(reports))
			}
			results[key][i] = Result{State: s.State, Seconds: s.Seconds(), Message: oneLine(s.Message(), 300)}
		}
	}
	keys := slices.SortedFunc(maps.Keys(results), func(a, b occurrence) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.n, b.n))
	})
	fields := variedFields(reports)
	for _, key := range keys {
		all := results[key]
		for i := range all {
			if all[0].State == Passed && all[i].State == Passed && all[0].Seconds > 0 {
				all[i].Ratio = round(all[i].Seconds / all[0].Seconds)
			}
		}
		spec := ComparedSpec{Name: key.name, Difference: difference(all), Results: all}
		if spec.Difference == StateDiffers || spec.Difference == DiffersAsExpected {
			spec.DependsOn = dependsOn(fields, reports, all)
		}
		c.Specs = append(c.Specs, spec)
	}
	slices.SortStableFunc(c.Specs, func(a, b ComparedSpec) int {
		return cmp.Or(
			cmp.Compare(slices.Index(differences, a.Difference), slices.Index(differences, b.Difference)),
			cmp.Compare(b.spread(), a.spread()))
	})
}

func difference(all []Result) Difference {
	absent, passed, notPassed, known := false, false, false, true
	for _, r := range all {
		absent = absent || r.State == ""
		passed = passed || r.State.passedFirstTry()
		notPassed = notPassed || r.State != "" && !r.State.passedFirstTry()
		known = known && (r.State == "" || r.State == Passed || r.State == ExpectedFailure)
	}
	switch {
	case passed && notPassed && known:
		return DiffersAsExpected
	case passed && notPassed:
		return StateDiffers
	case absent:
		return Absent
	case passed && slower(all):
		return TimeDiffers
	default:
		return Same
	}
}

func slower(all []Result) bool {
	least, most := extremes(all)
	return most-least >= slowerSeconds && most >= least*slowerRatio
}

// extremes returns the shortest and longest duration.
func extremes(all []Result) (least, most float64) {
	least = math.Inf(1)
	for _, r := range all {
		least, most = min(least, r.Seconds), max(most, r.Seconds)
	}
	return least, most
}

// spread is a sort key: the seconds between a spec's slowest and fastest run. It is 0 unless
// s.Difference is TimeDiffers.
func (s ComparedSpec) spread() float64 {
	if s.Difference != TimeDiffers {
		return 0
	}
	least, most := extremes(s.Results)
	return most - least
}

// sums totals the durations of the specs that passed in every report.
func (c *Comparison) sums() {
	for _, s := range c.Specs {
		if slices.ContainsFunc(s.Results, func(r Result) bool { return r.State != Passed }) {
			continue
		}
		for i, r := range s.Results {
			c.Reports[i].SpecSeconds += r.Seconds
		}
	}
	for i := range c.Reports {
		c.Reports[i].SpecSeconds = round(c.Reports[i].SpecSeconds)
		if first := c.Reports[0].SpecSeconds; first > 0 {
			c.Reports[i].Ratio = round(c.Reports[i].SpecSeconds / first)
		}
	}
}

// round rounds to three decimals so that equal sums print identically.
func round(f float64) float64 { return math.Round(f*1000) / 1000 }

// remarks notes the settings that differ between the runs, because they can affect the results.
func (c *Comparison) remarks(reports []Named) {
	wanted := variedFields(reports)
	for _, a := range []struct {
		what  string
		field string // name in the test matrix; settings varied on purpose are not reported
		of    func(*Report) string
	}{
		{"suites", "", func(r *Report) string { return r.Suite }},
		{"Kubernetes versions", "kubernetes", func(r *Report) string { return strings.Join(r.Versions(), ", ") }},
		{"process counts", "", func(r *Report) string { return fmt.Sprint(r.Procs) }},
		{"filters", "", func(r *Report) string { return r.Filter.text() }},
	} {
		differ := slices.ContainsFunc(reports, func(n Named) bool { return a.of(n.Report) != a.of(reports[0].Report) })
		if differ && !slices.Contains(wanted, a.field) {
			values := xslices.Map(reports, func(n Named) string { return n.Name + ": " + cmp.Or(a.of(n.Report), "none") })
			c.Remarks = append(c.Remarks, fmt.Sprintf("the %s differ (%s)", a.what, strings.Join(values, "; ")))
		}
	}
}

// Count returns the number of specs with difference d.
func (c *Comparison) Count(d Difference) int { return len(c.specsWith(d)) }

func (c *Comparison) specsWith(d Difference) []ComparedSpec {
	return xslices.Filter(c.Specs, func(s ComparedSpec) bool { return s.Difference == d })
}

// Headline returns a one-line summary of the comparison.
func (c *Comparison) Headline() string {
	if n := c.Count(StateDiffers); n > 0 {
		return fmt.Sprintf("%s different results", plural(n, "spec has", "specs have"))
	}
	if n := c.Count(DiffersAsExpected); n > 0 {
		return fmt.Sprintf("%s only by known failures", plural(n, "spec differs", "specs differ"))
	}
	if c.Count(Absent) == len(c.Specs) {
		return "the reports have no specs in common"
	}
	if len(c.Reports) == 1 {
		return "only one report, nothing to compare"
	}
	return "no spec passes in one report and fails in another"
}

// JSON returns the comparison as JSON.
func (c *Comparison) JSON() ([]byte, error) { return marshal(c) }

// Err returns an error if a spec passed in one report but not in another. It ignores expected
// failures. Scripts can use it to require equal results.
func (c *Comparison) Err() error {
	if c.Count(StateDiffers) == 0 {
		return nil
	}
	return failure.New(c.Headline(), failure.Exit(failure.CodeTests))
}
