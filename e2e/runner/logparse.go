package runner

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kluster-project/kluster/e2e/event"
)

// logParser turns Ginkgo's verbose output into events, which have no Time. The output is a series
// of blocks. A spec's block has its result, its name and its output; in a serial run, the name and
// the output come first. Ginkgo 2.4 and older, which Kubernetes has up to v1.26, print each container
// of a name on a line of its own.
type logParser struct {
	planned map[string]Spec // keyed by squeezed name
	serial  bool
	tell    func(event.Event)

	rest []byte // incomplete last line
	// inProgressReport is set within a report about a running spec, which is not part of any block.
	inProgressReport bool
	// The current block:
	spec       Spec
	heading    []string // the lines that may hold the name
	result     []string // submatches of resultLine
	output     []byte
	namespaces []string
}

// newLogParser returns a parser that is silent about specs whose names look the same in the log.
func newLogParser(specs []Spec, procs int, tell func(event.Event)) *logParser {
	p := &logParser{planned: map[string]Spec{}, serial: procs == 1}
	isAmbiguous := map[string]bool{}
	for _, s := range specs {
		key := squeezed(s.GinkgoName())
		_, isAmbiguous[s.Name] = p.planned[key]
		p.planned[key] = s
	}
	p.tell = func(e event.Event) {
		if !isAmbiguous[e.Spec] {
			tell(e)
		}
	}
	return p
}

const (
	blockDelimiter = "------------------------------"
	// A progress report of a parallel run has these first and last lines.
	progressStart = "  Progress Report for Ginkgo Process #"
	progressEnd   = "  " + blockDelimiter
)

var (
	// resultLine matches "• [FAILED] [1.234 seconds]".
	resultLine = regexp.MustCompile(`^(?:•!?|S) (?:\[SLOW TEST\] |\[([A-Z]+)\] )?\[([0-9.]+) seconds\]$`)
	// failedNode matches the mark that Ginkgo inserts into the name of a spec that did not pass.
	failedNode = regexp.MustCompile(`(?:TOP-LEVEL )?\[(?:It|(?:Just|Report)?(?:Before|After)(?:Each|All)|DeferCleanup[^\]]*)\] `)
	// runningSpec matches the line of a progress report that has the spec's name and duration.
	runningSpec = regexp.MustCompile(`^(.+) \(Spec Runtime: (\S+)\)$`)
	// codeLocation matches the line that follows each part of a name.
	codeLocation = regexp.MustCompile(`^ *\S+\.go:\d+$`)
	// failureSection matches a failure's message and location.
	failureSection = regexp.MustCompile(`(?ms)^  \[[A-Z]+\] (.*?)\n  In \[[^\]]+\] at: (\S+) @`)
	// oldFailureSection is failureSection for Ginkgo 2.4 and older, where it follows the output.
	oldFailureSection = regexp.MustCompile(`(?s)^.*(?:<< End [^\n]+|\.go:\d+)\n\n  (.*?)\n  In \[[^\]]+\] at: (\S+)\n`)
	// dumpedNamespace matches the line that the Kubernetes e2e framework logs for each namespace
	// of a failed spec.
	dumpedNamespace = regexp.MustCompile(`Collecting events from namespace "([a-z0-9-]+)"`)
)

// Write parses complete lines and buffers an incomplete last line.
func (p *logParser) Write(part []byte) (int, error) {
	p.rest = append(p.rest, part...)
	for {
		line, rest, ok := bytes.Cut(p.rest, []byte("\n"))
		if !ok {
			return len(part), nil
		}
		p.rest = rest
		p.line(string(line))
	}
}

func (p *logParser) line(line string) {
	if line == blockDelimiter {
		p.inProgressReport = false
		p.endBlock()
		return
	}
	if p.inProgressReport || strings.HasPrefix(line, progressStart) {
		p.progressLine(line)
		return
	}
	if result := resultLine.FindStringSubmatch(line); result != nil {
		p.result, p.heading = result, nil
	} else if p.spec.Name == "" {
		p.findName(line)
	}
	p.namespaces = appendNamespace(p.namespaces, line)
	p.output = append(append(p.output, line...), '\n')
	if len(p.output) > 2*maxOutput {
		p.output = slices.Clone(p.output[len(p.output)-maxOutput:])
	}
}

// progressLine handles a line of a progress report.
func (p *logParser) progressLine(line string) {
	p.inProgressReport = line != progressEnd
	m := runningSpec.FindStringSubmatch(line)
	if m == nil {
		return
	}
	spec, isPlanned := p.planned[squeezed(m[1])]
	running, err := time.ParseDuration(m[2])
	if isPlanned && err == nil {
		p.tell(event.Event{Kind: event.Start, Spec: spec.Name, Labels: spec.Labels, Seconds: running.Seconds()})
	}
}

// maxHeading is the number of lines at the start of a block that may hold the name.
const maxHeading = 16

// findName recognizes a name of the form "container [It] leaf [label, ...]", on one line or several.
func (p *logParser) findName(line string) {
	if len(p.heading) < maxHeading && !codeLocation.MatchString(line) {
		p.heading = append(p.heading, line)
		p.spec = p.lookUp(strings.Join(p.heading, " "))
	}
	isOutput := strings.HasPrefix(line, "  ") && p.result == nil // of a suite node, or the summary of failures
	if p.spec.Name == "" && !isOutput {
		p.spec = p.lookUp(line)
	}
	if p.spec.Name != "" && p.serial && p.result == nil {
		p.tell(event.Event{Kind: event.Start, Proc: 1, Spec: p.spec.Name, Labels: p.spec.Labels})
	}
}

// lookUp returns the planned spec that a text names, if any.
func (p *logParser) lookUp(text string) Spec {
	name := squeezed(failedNode.ReplaceAllString(text+" ", ""))
	for name != "" && p.planned[name].Name == "" {
		name = name[:max(0, strings.LastIndex(name, " ["))]
	}
	return p.planned[name]
}

func (p *logParser) endBlock() {
	if p.spec.Name != "" && p.result != nil {
		p.tell(p.end())
	}
	p.spec, p.heading, p.result, p.output, p.namespaces = Spec{}, nil, nil, nil, nil
}

func (p *logParser) end() event.Event {
	e := event.Event{Kind: event.End, Spec: p.spec.Name, Labels: p.spec.Labels, State: cmp.Or(strings.ToLower(p.result[1]), "passed")}
	e.Seconds, _ = strconv.ParseFloat(p.result[2], 64)
	if p.serial {
		e.Proc = 1
	}
	if e.State == "passed" {
		return e
	}
	e.Output, e.Namespaces = lastBytes(string(p.output)), p.namespaces
	e.Message = "see " + LogFile
	// The timeline has a short form of the failure, which is not the message.
	from := max(0, strings.LastIndex(e.Output, "\n  << Timeline\n"), strings.LastIndex(e.Output, p.result[0]))
	m := failureSection.FindStringSubmatch(e.Output[from:])
	if m == nil {
		m = oldFailureSection.FindStringSubmatch(e.Output[from:])
	}
	if m != nil {
		e.Message, e.Location = clipped(strings.ReplaceAll(m[1], "\n  ", "\n")), m[2]
	}
	return e
}

// appendNamespace adds the namespace that a line of output names, if any.
func appendNamespace(namespaces []string, line string) []string {
	m := dumpedNamespace.FindStringSubmatch(line)
	if m == nil || slices.Contains(namespaces, m[1]) {
		return namespaces
	}
	return append(namespaces, m[1])
}

// squeezed replaces each run of white space with one space. Ginkgo prints a space for each
// container without a text, but omits it from the spec's name.
func squeezed(text string) string { return strings.Join(strings.Fields(text), " ") }
