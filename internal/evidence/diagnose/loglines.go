package diagnose

import (
	"bytes"
	"encoding/json"
	"iter"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// SplitLine returns the time and the message of a container log's line. The line is in CRI's format
// ("TIME stdout F TEXT"), in Docker's JSON format, or from the API ("TIME TEXT"). Any other line has
// the zero time.
func SplitLine(line []byte) (time.Time, string) {
	line = bytes.TrimRight(line, "\r\n")
	if bytes.HasPrefix(line, []byte("{")) {
		var entry struct {
			Log  string    `json:"log"`
			Time time.Time `json:"time"`
		}
		if json.Unmarshal(line, &entry) != nil || entry.Time.IsZero() {
			return time.Time{}, string(line)
		}
		return entry.Time, strings.TrimRight(entry.Log, "\r\n")
	}
	word, message, _ := strings.Cut(string(line), " ")
	at, err := time.Parse(time.RFC3339Nano, word)
	if err != nil {
		return time.Time{}, string(line)
	}
	if strings.HasPrefix(message, "stdout ") || strings.HasPrefix(message, "stderr ") {
		_, message, _ = strings.Cut(message[len("stdout "):], " ")
	}
	return at, message
}

// messages yields each message of a log with its first line. It joins partial lines, because CRI-O
// splits even a short message where its buffer ends.
func messages(text []byte) iter.Seq[logLine] {
	return func(yield func(logLine) bool) {
		started := map[string]logLine{} // by stream
		for raw := range bytes.Lines(text) {
			stream, partial := criTags(raw)
			at, part := SplitLine(raw)
			line, continues := started[stream]
			if !continues {
				line = logLine{at: at, place: Place{Find: string(raw[:min(len(raw), maxQuote)])}}
			}
			line.message += part[:min(len(part), maxLineLength-len(line.message))]
			if partial {
				started[stream] = line
				continue
			}
			delete(started, stream)
			if !yield(line) {
				return
			}
		}
		for _, stream := range slices.Sorted(maps.Keys(started)) { // output that does not end with a newline
			if !yield(started[stream]) {
				return
			}
		}
	}
}

// criTags returns the stream of a line in CRI's format, and whether its message continues.
func criTags(line []byte) (stream string, partial bool) {
	_, tags, _ := bytes.Cut(line, []byte(" "))
	for _, stream := range []string{"stdout ", "stderr "} {
		if rest, ok := bytes.CutPrefix(tags, []byte(stream)); ok {
			return stream, bytes.HasPrefix(rest, []byte("P "))
		}
	}
	return "", false
}

// crashMarks are what Go, Kubernetes' libraries and Rust print for a panic or a data race.
var crashMarks = []struct {
	kind Kind
	text string
	// starts is true if the text must start the message.
	starts bool
}{
	{KindPanic, "panic: ", true},
	{KindPanic, "fatal error: ", true},
	{KindPanic, "Observed a panic", false},
	{KindPanic, "http: panic serving", false},
	{KindPanic, "' panicked at ", false},
	{KindPanic, ") panicked at ", false}, // after the thread's ID, since Rust 1.91
	{KindDataRace, "WARNING: DATA RACE", true},
}

// crashKind returns KindPanic, KindDataRace or "" for a message.
func crashKind(message string) Kind {
	for _, mark := range crashMarks {
		if strings.HasPrefix(message, mark.text) || !mark.starts && strings.Contains(message, mark.text) {
			return mark.kind
		}
	}
	return ""
}

// errorLevel matches the error level of klog, of structured loggers, and of plain text loggers.
var errorLevel = regexp.MustCompile(`^[EF]\d{4} ` +
	`|(?i:\b(?:level|lvl|severity)"?[=:] ?"?(?:error|fatal)\b)` +
	`|^.{0,60}?(?:\b(?:ERROR|FATAL)\b|\[error\])|^(?i:error|fatal):`)

func isError(message string) bool {
	mayBe := containsAny(message, "rror", "RROR", "atal", "ATAL") || strings.HasPrefix(message, "E") || strings.HasPrefix(message, "F")
	return mayBe && errorLevel.MatchString(message) // the regexp alone is too slow for large logs
}

// isAPIWarning matches the API server's warnings, as client-go and controller-runtime log them. It omits
// those that correct controllers get too.
func isAPIWarning(message string) bool {
	return containsAny(message, `unknown field "`, `unknown field \"`, "KubeAPIWarningLogger", " warnings.go:") &&
		!containsAny(message, "deprecated", "metadata.creationTimestamp", "domain-qualified")
}

var (
	// reasonWords are those by which processes without log levels give up.
	reasonWords = regexp.MustCompile(`(?i)error\b|exception\b|\b(?:fatal|failed|cannot|can't|could not|unable|unknown|` +
		`unrecognized|invalid|not defined|not found|not set|no such|denied|refused|missing|required)\b`)
	usageStart = regexp.MustCompile(`(?i)^usage\b`)
)

var (
	// detailField and messageField match quoted fields in JSON, logfmt and klog lines.
	detailField  = regexp.MustCompile(`\b(?:error|err|panic)(?:":|=) ?("(?:[^"\\]|\\.)*")`)
	messageField = regexp.MustCompile(`(?:\b(?:msg|message)(?:":|=) ?|^[EF]\d{4} .*?\] )("(?:[^"\\]|\\.)*")|\t([^\t{]+)\t\{`)
	// header matches the timestamp or klog header at the start of a message.
	header = regexp.MustCompile(`^(?:[IWEF]\d{4} .*?\] |\d{4}[-/][-/:.+\dTZ]+(?: [:.,\d]+)?\s+)`)
)

// gist returns what a log message says, without the context that structured loggers add.
func gist(message string) string {
	var parts []string
	for _, field := range []*regexp.Regexp{messageField, detailField} {
		match := field.FindStringSubmatch(message)
		if match == nil {
			continue
		}
		value := strings.Join(match[1:], "")
		if plain, err := strconv.Unquote(value); err == nil {
			value = plain
		}
		parts = append(parts, value)
	}
	if !detailField.MatchString(message) { // the other fields may hold the reason
		return quote(header.ReplaceAllString(message, ""))
	}
	return quote(strings.Join(parts, ": "))
}

// stackFrame matches a function in a Go stack trace.
var stackFrame = regexp.MustCompile(`^\s*([\w./-]+\.\S+)\([^()]*\)$`)

// functionOf returns the function that a line of a stack trace names, unless it is Go's own.
func functionOf(message string) string {
	match := stackFrame.FindStringSubmatch(message)
	if match == nil || strings.HasPrefix(match[1], "runtime.") || strings.HasPrefix(match[1], "internal/") {
		return ""
	}
	return match[1]
}
