package diagnose

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// ContainerKey returns the key that identifies a container in a pod.
func ContainerKey(namespace, pod, container string) string {
	return namespace + "/" + pod + "/" + container
}

// LogName identifies the container that wrote a log.
type LogName struct {
	Namespace, Pod, Container string
	PodUID                    types.UID
	// Attempt is the container's restart count.
	Attempt int
}

// ParseLogName parses a name such as "NAMESPACE_POD_UID/CONTAINER/0.log", which may have a suffix.
func ParseLogName(name string) (LogName, bool) {
	parts := strings.Split(name, "/")
	if len(parts) != 3 {
		return LogName{}, false
	}
	who := strings.Split(parts[0], "_")
	number, _, _ := strings.Cut(parts[2], ".")
	attempt, err := strconv.Atoi(number)
	if len(who) != 3 || err != nil {
		return LogName{}, false
	}
	return LogName{Namespace: who[0], Pod: who[1], PodUID: types.UID(who[2]), Container: parts[1], Attempt: attempt}, true
}

func (n LogName) key() string { return ContainerKey(n.Namespace, n.Pod, n.Container) }

// Log holds the lines of a container's log file that may matter.
type Log struct {
	LogName
	Node, File string

	last                      logLine
	errors, crashes, warnings []logLine
	// closing has the last lines that are not indented, unlike those of a usage text or a stack trace.
	closing []logLine
}

type logLine struct {
	at      time.Time
	message string
	place   Place
	// These are set for a panic or a data race. function is the first one in its stack trace.
	kind     Kind
	function string
}

// These limit what is remembered of one log file.
const (
	maxErrors     = 5000
	maxCrashes    = 1000
	maxLineLength = 4000
	maxClosing    = 30
	// stackLines is how many lines after a panic are searched for its function.
	stackLines = 20
)

// Scan reads the content of l.File.
func (l *Log) Scan(text []byte) {
	inStack := 0
	for line := range messages(text) {
		message := line.message
		if strings.TrimSpace(message) == "" {
			continue
		}
		line.kind = crashKind(message)
		line.place.File = l.File
		l.last = line
		if message[0] != ' ' && message[0] != '\t' {
			l.closing = append(newest(l.closing, maxClosing), line)
		}
		switch {
		case line.kind != "":
			l.crashes = append(newest(l.crashes, maxCrashes), line)
			inStack = stackLines
		case inStack > 0 && functionOf(message) != "":
			l.crashes[len(l.crashes)-1].function = functionOf(message)
			inStack = 0
		case isError(message):
			l.errors = append(newest(l.errors, maxErrors), line)
		case isAPIWarning(message):
			l.warnings = append(newest(l.warnings, maxErrors), line)
		}
		inStack--
	}
}

// newest drops the oldest line if the limit is reached.
func newest(lines []logLine, limit int) []logLine {
	if len(lines) < limit {
		return lines
	}
	return lines[1:]
}

// LastWords returns the message that best says why a container has ended or is stuck, or "".
func (l *Log) LastWords() string { return quote(l.lastWords().message) }

// lastWords returns the line that best says why a container ended.
func (l *Log) lastWords() logLine {
	const justBefore = 5 * time.Second // a process may clean up after its error
	reasons := xslices.Filter(l.closing, func(line logLine) bool { return reasonWords.MatchString(line.message) })
	errors := l.errors
	usage := slices.IndexFunc(l.closing, func(line logLine) bool { return usageStart.MatchString(line.message) })
	if usage >= 0 { // the description of a flag may look like an error
		errors = xslices.Filter(l.closing, func(line logLine) bool { return isError(line.message) })
	}
	beforeUsage := l.closing[:max(0, usage)]
	for _, lines := range [][]logLine{l.crashes, errors, reasons, beforeUsage, l.closing} {
		if n := len(lines); n > 0 && l.last.at.Sub(lines[n-1].at) < justBefore {
			return lines[n-1]
		}
	}
	return l.last
}

// lastLog returns the newest log that matches and is not empty, or nil.
func (v *view) lastLog(matches func(*Log) bool) *Log {
	var found *Log
	for _, l := range v.Logs {
		if !matches(l) || l.last.message == "" {
			continue
		}
		if found == nil || cmp.Or(l.Attempt-found.Attempt, l.last.at.Compare(found.last.at)) > 0 {
			found = l
		}
	}
	return found
}

const (
	// repeated is how often an error must be logged about one object. A controller retries a failure,
	// so one that matters repeats.
	repeated = 3
	// errorsPerContainer limits the causes from one log, so that they do not hide all others.
	errorsPerContainer = 2
)

// volatile matches what changes when the same error about the same object is logged again.
var volatile = regexp.MustCompile(`[0-9a-f]{8}-[-0-9a-f]{27}|0x[0-9a-f]+|\d{4}-\d\d-\d\d\S*\d|(?:^[EF]|[^\w-])\d[\d.:]*`)

// errorGroup holds the errors of a container that have the same shape.
type errorGroup struct {
	log   *Log
	last  logLine
	times int
	// perObject counts the errors that are the same, not only similar.
	perObject map[string]int
}

func (g *errorGroup) isRepeated() bool {
	most := slices.Max(slices.Collect(maps.Values(g.perObject)))
	if isRace(gist(g.last.message)) {
		return most >= persistent
	}
	return most >= repeated || g.times >= persistent
}

// logErrors returns the errors that containers have logged repeatedly. Kubernetes' own components are
// left out: they log errors in every cluster, and report those that matter in events.
func (v *view) logErrors() []Cause {
	byContainer := map[string][]*Log{}
	for _, l := range v.Logs {
		if v.tierOfName(l.Namespace, l.Pod) != systemTier {
			byContainer[l.key()] = append(byContainer[l.key()], l)
		}
	}
	var causes []Cause
	for key, logs := range byContainer {
		groups := v.repeatedErrors(logs)
		for _, g := range groups[:min(len(groups), errorsPerContainer)] {
			causes = append(causes, Cause{
				Kind: KindLogErrors, Node: g.log.Node, Object: key, Times: g.times, Place: g.last.place,
				Text:    fmt.Sprintf("container %s logged an error: %s", key, gist(g.last.message)),
				message: gist(g.last.message),
			})
		}
	}
	return causes
}

// apiWarnings returns the warnings of the API server that containers have logged. One is enough, because
// clients log each only once.
func apiWarnings(v *view) []Cause {
	var causes []Cause
	for _, l := range v.Logs {
		for _, line := range l.warnings {
			if v.tierOfName(l.Namespace, l.Pod) == systemTier || !v.isOwnError(l, line) {
				continue
			}
			causes = append(causes, Cause{
				Kind: KindAPIWarning, Node: l.Node, Object: l.key(), Times: 1, Place: line.place,
				Text: fmt.Sprintf("the API server warned container %s: %s", l.key(), warningIn(line.message)),
			})
		}
	}
	return causes
}

var prunedField = regexp.MustCompile(`unknown field \\?"([^"\\]+)`)

func warningIn(message string) string {
	if match := prunedField.FindStringSubmatch(message); match != nil {
		return fmt.Sprintf("it dropped the unknown field %q", match[1])
	}
	return gist(message)
}

// repeatedErrors returns the repeated errors in the logs of one container, most frequent first.
func (v *view) repeatedErrors(logs []*Log) []*errorGroup {
	var groups []*errorGroup
	byShape := map[string]*errorGroup{}
	for _, l := range logs {
		for _, line := range l.errors {
			if !v.isOwnError(l, line) {
				continue
			}
			key := shape(gist(line.message), "")
			g := byShape[key]
			if g == nil {
				g = &errorGroup{perObject: map[string]int{}}
				byShape[key] = g
				groups = append(groups, g)
			}
			g.times++
			g.perObject[volatile.ReplaceAllString(line.message, "")]++
			if !line.at.Before(g.last.at) {
				g.log, g.last = l, line
			}
		}
	}
	groups = slices.DeleteFunc(groups, func(g *errorGroup) bool { return !g.isRepeated() })
	slices.SortStableFunc(groups, func(a, b *errorGroup) int { return b.times - a.times })
	return groups
}

// isOwnError reports whether an error was logged during the test, and not because of a deletion.
func (v *view) isOwnError(l *Log, line logLine) bool {
	if line.at.Before(v.Since) || !v.counts(line.at) || v.isTeardown(l.Namespace+" "+line.message, line.at) {
		return false
	}
	pod := v.pods[l.PodUID]
	return pod == nil || pod.DeletionTimestamp == nil || line.at.Before(v.endOf(pod))
}
