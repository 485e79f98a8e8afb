package report

import (
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
)

// page is the input of the report template.
type page struct {
	Title     string
	Report    *Report
	Summary   Summary
	Headline  string // one-line summary, without the counts per state
	Facts     []string
	Tallies   []tally
	Notices   []string
	Shards    []string // the result of each shard
	StandIns  string   // phrase that counts the non-upstream binaries and images, if any
	Parts     []mergedPart
	Incidents []pageIncident
	Cards     []card
	Timelines []timeline
	Rows      []row
	Selection string
	// Filter describes Ginkgo's filter. It is empty if the run had none.
	Filter string
}

// maxSelection is the number of characters that a report shows of its selection.
const maxSelection = 400

// excluded is the state that the page shows for a spec with Spec.LeftOut.
const excluded State = "excluded"

// tally is the number of specs in one state.
type tally struct {
	State   State
	Count   int
	Percent float64
}

type pageIncident struct {
	Clock, Offset, Text string
}

// row is a row in the spec table.
type row struct {
	ID      int
	State   State
	Rank    int // sort order of the state, failures first
	SIG     string
	Full    string // unabridged name, also used for search
	Name    []word
	Seconds float64
	Share   float64 // duration as a percentage of the longest spec
	Where   string  // cluster and process
	Start   float64 // seconds since the run started; -1 if the spec never ran
	Note    string
	Card    bool // the spec has a details card
}

// word is a segment of a spec name: plain text or a bracketed tag.
type word struct {
	Text string
	Tag  bool
}

// card holds the details of a spec that failed, was flaky, passed unexpectedly or did not finish.
type card struct {
	row
	Message  string // set for known failures, or if no attempt has a message
	Attempts []pageAttempt
}

type pageAttempt struct {
	Number, Of    int
	State         string
	Good          bool
	Seconds       float64
	Where         string
	Clock, Offset string
	Message       string
	Location      string
	Cause         string
	Output        string
	OutputSize    string
	Evidence      *evidence
}

func newPage(r *Report, dir fs.FS) *page {
	sorted := *r
	sorted.Specs = slices.Clone(r.Specs)
	slices.SortStableFunc(sorted.Specs, func(a, b Spec) int { return strings.Compare(a.Name, b.Name) })
	r = &sorted
	s := r.Summarize()
	p := &page{
		Title:     fmt.Sprintf("%s: %s", r.Suite, s.Headline()),
		Report:    r,
		Summary:   s,
		Headline:  s.passed(),
		Facts:     r.facts(),
		Shards:    r.shardLines(),
		StandIns:  r.standIns(),
		Parts:     mergeParts(r.Parts),
		Timelines: timelines(r),
		Selection: oneLine(r.Selection, maxSelection),
		Filter:    oneLine(r.Filter.text(), maxSelection),
	}
	p.notices()
	for _, state := range states {
		if n := s.Of(state); n > 0 {
			p.Tallies = append(p.Tallies, tally{state, n, 100 * float64(n) / float64(s.Planned)})
		}
	}
	if s.LeftOut > 0 {
		p.Tallies = append(p.Tallies, tally{excluded, s.LeftOut, 100 * float64(s.LeftOut) / float64(s.Planned)})
	}
	for _, i := range r.Incidents {
		clock, offset := r.when(i.Time)
		p.Incidents = append(p.Incidents, pageIncident{clock, offset, plain(i.Text)})
	}
	p.specs(dir)
	return p
}

// notices adds warnings to the page, for example that the run ended early or had flaky specs.
func (p *page) notices() {
	add := func(format string, args ...any) { p.Notices = append(p.Notices, fmt.Sprintf(format, args...)) }
	if p.Report.Interrupted != "" {
		add("The run ended early: %s.", strings.TrimSuffix(plain(p.Report.Interrupted), "."))
	}
	s, list := p.Summary, plain(p.Report.Expectations)
	count := func(n int, one, many, rest string) {
		if n > 0 {
			add("%s %s", plural(n, one, many), rest)
		}
	}
	if p.Report.Outside != nil {
		add("Note: %s.", p.Report.Outside)
	}
	for _, note := range p.Report.Notes {
		add("Note: %s.", plain(note))
	}
	p.Notices = append(p.Notices, slices.Concat(p.Report.notRunLines(), p.Report.leftOutLines())...)
	count(s.Missing-s.NotRun, "spec was", "specs were", "planned but did not finish, so the outcome is unknown.")
	count(s.Unproven, "conformance spec was", "conformance specs were", "skipped or missing, so this run does not demonstrate conformance.")
	count(s.Flaky, "spec", "specs", "failed and then passed on rerun. Flaky specs do not count as passed.")
	count(s.ExpectedFailures, "spec", "specs", "failed as expected according to "+list+". Known failures do not count as passed.")
	count(s.UnexpectedPasses, "spec", "specs", "passed despite being on the list of known failures. Update "+list+".")
	if p.Report.Resumed > 0 {
		add("The run was resumed %s after an interruption.", times(p.Report.Resumed))
	}
}

// specs adds a table row for each spec, ordered by severity and then by name. It also adds a
// details section for each spec that needs one, such as a failed spec.
func (p *page) specs(dir fs.FS) {
	longest := 0.0
	for _, s := range p.Report.Specs {
		longest = max(longest, s.Seconds())
	}
	common := commonTags(p.Report.Specs)
	budget := int64(pageBudget)
	for rank, state := range states {
		for id, s := range p.Report.Specs {
			if s.State != state {
				continue
			}
			r := p.row(id, s, longest, common)
			r.Rank = rank
			if s.LeftOut != "" {
				r.State = excluded
			}
			if state == Failed || state == UnexpectedPass || state == Flaky || state == ExpectedFailure || state == Missing && len(s.Attempts) > 0 {
				r.Card = true
				p.Cards = append(p.Cards, p.card(r, s, dir, &budget))
			}
			p.Rows = append(p.Rows, r)
		}
	}
}

func (p *page) row(id int, s Spec, longest float64, common []string) row {
	r := row{ID: id, State: s.State, SIG: sig(s.Name), Full: s.Name, Name: words(s.Name, common), Seconds: s.Seconds(), Start: -1}
	if longest > 0 {
		r.Share = 100 * r.Seconds / longest
	}
	if n := len(s.Attempts); n > 0 {
		last := s.Attempts[n-1]
		r.Where = p.Report.where(last)
		if !last.Started.IsZero() {
			r.Start = max(0, last.Started.Sub(p.Report.Started).Seconds())
		}
	}
	if s.State != Passed {
		r.Note = oneLine(s.Message(), 200)
	}
	return r
}

func (p *page) card(r row, s Spec, dir fs.FS, budget *int64) card {
	c := card{row: r}
	for i, a := range s.Attempts {
		clock, offset := p.Report.when(a.Started)
		output := plain(a.Output)
		c.Attempts = append(c.Attempts, pageAttempt{
			Number: i + 1, Of: len(s.Attempts),
			State: a.word(), Good: a.State == "passed",
			Seconds: a.Seconds, Where: p.Report.where(a), Clock: clock, Offset: offset,
			Message:    clipToBudget(message(s.Attempts, i), pageMessage, budget),
			Location:   a.Location,
			Cause:      plain(a.Cause),
			Output:     clipToBudget(output, pageOutput, budget),
			OutputSize: status.Size(int64(len(output))),
			Evidence:   readEvidence(dir, a.Evidence, budget),
		})
	}
	switch f := s.Failure(); {
	case s.State == ExpectedFailure:
		c.Message = s.Expectation.known()
	case f == nil || f.Message == "":
		c.Message = s.Message()
	}
	return c
}

// message returns the message of attempt i, or a short note if it repeats the previous attempt's
// message.
func message(attempts []Attempt, i int) string {
	text := attempts[i].Message
	if i > 0 && text != "" && text == attempts[i-1].Message {
		return "same message as the previous attempt"
	}
	return strings.TrimSpace(plain(text))
}

// clipToBudget truncates text and subtracts its length from budget, the bytes left for the page.
func clipToBudget(text string, most int, budget *int64) string {
	if len(text) == 0 {
		return ""
	}
	if *budget <= 0 {
		return "omitted to limit the page size; see " + FileName
	}
	text = clip(text, most)
	*budget -= int64(len(text))
	return text
}

// where returns the attempt's process number, prefixed with the cluster name if the run used
// several clusters.
func (r *Report) where(a Attempt) string {
	if len(r.Clusters) > 1 {
		return fmt.Sprintf("%s #%d", a.Cluster, a.Proc)
	}
	return fmt.Sprintf("#%d", a.Proc)
}

// when formats t as a UTC time of day and as an offset from the start of the run.
func (r *Report) when(t time.Time) (clock, offset string) {
	if t.IsZero() {
		return "", ""
	}
	return t.UTC().Format(time.TimeOnly), "+" + status.Short(t.Sub(r.Started))
}

var nameTags = regexp.MustCompile(`\[[^\[\]\s][^\[\]]*\]`)

// commonTags returns the tags that appear in every spec name, or nil for fewer than two specs.
func commonTags(specs []Spec) []string {
	if len(specs) < 2 {
		return nil
	}
	common := nameTags.FindAllString(specs[0].Name, -1)
	for _, s := range specs[1:] {
		tags := nameTags.FindAllString(s.Name, -1)
		common = slices.DeleteFunc(common, func(t string) bool { return !slices.Contains(tags, t) })
	}
	return common
}

// words splits a spec name into text and tags. It drops the tags that all specs share. It also
// drops the SIG tag, because the table has a SIG column.
func words(name string, common []string) []word {
	name = plain(name)
	if g := sig(name); g != "" {
		name = strings.TrimSpace(strings.TrimPrefix(name, "["+g+"]"))
	}
	var all []word
	add := func(text string, tag bool) {
		if text = strings.TrimSpace(text); text != "" {
			all = append(all, word{text, tag})
		}
	}
	at := 0
	for _, m := range nameTags.FindAllStringIndex(name, -1) {
		add(name[at:m[0]], false)
		if !slices.Contains(common, name[m[0]:m[1]]) {
			add(name[m[0]+1:m[1]-1], true)
		}
		at = m[1]
	}
	add(name[at:], false)
	return all
}

func (f Filter) text() string {
	var parts []string
	if f.Labels != "" {
		parts = append(parts, "labels "+f.Labels)
	}
	if len(f.Focus) > 0 {
		parts = append(parts, "focus "+strings.Join(f.Focus, " or "))
	}
	if len(f.Skip) > 0 {
		parts = append(parts, "skip "+strings.Join(f.Skip, " or "))
	}
	return strings.Join(parts, ", ")
}
