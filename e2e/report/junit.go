package report

import (
	"cmp"
	"encoding/xml"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// junitOutput is the maximum number of output bytes per attempt in the JUnit file.
const junitOutput = 64 << 10

type junitSuites struct {
	XMLName xml.Name `xml:"testsuites"`
	junitCounts
	Suites []junitSuite `xml:"testsuite"`
}

type junitSuite struct {
	junitCounts
	Timestamp  string          `xml:"timestamp,attr"`
	Properties []junitProperty `xml:"properties>property"`
	Cases      []junitCase     `xml:"testcase"`
}

type junitCounts struct {
	Name     string `xml:"name,attr"`
	Tests    int    `xml:"tests,attr"`
	Failures int    `xml:"failures,attr"`
	Errors   int    `xml:"errors,attr"`
	Skipped  int    `xml:"skipped,attr"`
	Time     string `xml:"time,attr"`
}

type junitProperty struct {
	Name  string `xml:"name,attr"`
	Value string `xml:"value,attr"`
}

// junitCase is one planned spec. Reruns use the Maven Surefire format that CI systems understand. A
// failed attempt is a flakyFailure if the last attempt passed, and a rerunFailure if none passed.
type junitCase struct {
	Name      string        `xml:"name,attr"`
	Class     string        `xml:"classname,attr"`
	Time      string        `xml:"time,attr"`
	File      string        `xml:"file,attr,omitempty"`
	Line      string        `xml:"line,attr,omitempty"`
	Failure   *junitFailure `xml:"failure"`
	Error     *junitFailure `xml:"error"`
	Skipped   *junitSkipped `xml:"skipped"`
	Reruns    []junitRerun  `xml:"rerunFailure"`
	Flakes    []junitRerun  `xml:"flakyFailure"`
	SystemOut string        `xml:"system-out,omitempty"`
}

type junitSkipped struct {
	Message string `xml:"message,attr,omitempty"`
}

type junitFailure struct {
	Message string `xml:"message,attr"`
	Type    string `xml:"type,attr"`
	Text    string `xml:",chardata"`
}

// junitRerun is a failed attempt of a spec that ran more than once.
type junitRerun struct {
	Message string `xml:"message,attr"`
	Type    string `xml:"type,attr"`
	Time    string `xml:"time,attr"`
	Text    string `xml:"stackTrace"`
	Output  string `xml:"system-out,omitempty"`
}

// JUnit returns the report as JUnit XML with one test case per planned spec. A spec that never
// finished counts as an error, and an unexpected pass counts as a failure. An expected failure
// counts as skipped, and its output shows the failure.
func (r *Report) JUnit() string {
	s := r.Summarize()
	counts := junitCounts{r.Suite, s.Planned, s.Failed + s.UnexpectedPasses, s.Missing, s.Skipped + s.LeftOut + s.ExpectedFailures, seconds(s.Seconds)}
	suite := junitSuite{
		junitCounts: counts,
		Timestamp:   r.Started.UTC().Format(time.RFC3339),
		Properties:  r.junitProperties(s),
		Cases:       xslices.Map(r.Specs, r.junitCase),
	}
	text, err := xml.MarshalIndent(junitSuites{junitCounts: counts, Suites: []junitSuite{suite}}, "", "  ")
	if err != nil {
		panic(err) // marshaling these types cannot fail
	}
	return xml.Header + string(text) + "\n"
}

func (r *Report) junitProperties(s Summary) []junitProperty {
	all := []junitProperty{
		{"verdict", string(s.Verdict)},
		{"selection", r.Selection},
		{"kubernetes", strings.Join(r.Versions(), " ")},
		{"processes", strconv.Itoa(r.Procs)},
		{"seed", strconv.FormatInt(r.Seed, 10)},
		{"flaky", strconv.Itoa(s.Flaky)},
		{"expectations", r.Expectations},
		{"interrupted", r.Interrupted},
		{"labelFilter", r.Filter.Labels},
		{"focus", strings.Join(r.Filter.Focus, " | ")},
		{"skip", strings.Join(r.Filter.Skip, " | ")},
	}
	if r.Outside != nil {
		all = append(all, junitProperty{"outside", r.Outside.String()})
	}
	for i, line := range r.shardLines() {
		all = append(all, junitProperty{"shard " + strconv.Itoa(i+1), line})
	}
	for _, note := range r.Notes {
		all = append(all, junitProperty{"note", note})
	}
	for _, p := range r.StandIns() {
		all = append(all, junitProperty{"standIn " + p.Name, p.StandIn})
	}
	return xslices.Filter(all, func(p junitProperty) bool { return p.Value != "" })
}

func (r *Report) junitCase(s Spec) junitCase {
	c := junitCase{Name: s.Name, Class: className(r.Suite, s.Name), Time: seconds(s.Seconds())}
	if a := s.Failure(); a != nil {
		c.File, c.Line = a.place()
	}
	switch s.State {
	case Skipped:
		c.Skipped = &junitSkipped{s.Message()}
	case Missing:
		c.Error = &junitFailure{Message: s.Message(), Type: string(Missing)}
	case Flaky:
		c.Flakes = junitReruns(s.Attempts)
	case Failed:
		c.Failure = &junitFailure{Message: s.Message(), Type: string(Failed)}
		if all := junitReruns(s.Attempts); len(all) > 0 {
			c.Failure = &junitFailure{all[0].Message, all[0].Type, all[0].Text}
			c.SystemOut, c.Reruns = all[0].Output, all[1:]
		}
	case ExpectedFailure:
		c.Skipped = &junitSkipped{s.Expectation.known()}
		for _, a := range junitReruns(s.Attempts) {
			c.SystemOut += a.Text + "\n" + a.Output
		}
	case UnexpectedPass:
		c.Failure = &junitFailure{Message: s.Message(), Type: string(UnexpectedPass)}
	}
	return c
}

// place returns the file and line of the attempt's failure.
func (a Attempt) place() (file, line string) {
	at := strings.LastIndexByte(a.Location, ':')
	if at < 0 {
		return a.Location, ""
	}
	return a.Location[:at], a.Location[at+1:]
}

// junitReruns returns a junitRerun for each attempt that did not pass.
func junitReruns(attempts []Attempt) []junitRerun {
	failed := xslices.Filter(attempts, func(a Attempt) bool { return a.State != "passed" })
	return xslices.Map(failed, func(a Attempt) junitRerun {
		message := Spec{State: Failed, Attempts: []Attempt{a}}.Message()
		return junitRerun{
			Message: oneLine(message, 300),
			Type:    a.word(),
			Time:    seconds(a.Seconds),
			Text:    strings.TrimSpace(clip(message, junitOutput) + "\n" + a.details()),
			Output:  clip(plain(a.Output), junitOutput),
		}
	})
}

// word returns the Ginkgo state, or "unfinished" if none was reported.
func (a Attempt) word() string { return cmp.Or(a.State, "unfinished") }

var sigTag = regexp.MustCompile(`^\[(sig-[^\]]+)\]`)

// sig returns the SIG tag at the start of a spec name, or "".
func sig(name string) string {
	if m := sigTag.FindStringSubmatch(name); m != nil {
		return m[1]
	}
	return ""
}

// className returns a class name that groups specs by SIG in CI test views.
func className(suite, name string) string {
	if g := sig(name); g != "" {
		return suite + "." + g
	}
	return suite
}

func seconds(s float64) string { return strconv.FormatFloat(s, 'f', 3, 64) }
