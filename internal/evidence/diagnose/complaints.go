package diagnose

import (
	"regexp"
	"strings"
	"time"
)

// Complaint is a group of similar errors or warnings in a log. Healthy containers log some too, so it
// means something only beside an earlier log of the same workload.
type Complaint struct {
	// Shape is the same for messages that differ only in times, IDs and quoted input.
	Shape string
	// Line is the newest message, and Last its time.
	Line string
	Last time.Time
	// LongestGap is the longest time between two of the messages.
	LongestGap time.Duration

	group errorGroup
}

// Times returns the number of messages.
func (c *Complaint) Times() int { return c.group.times }

// IsRepeated reports whether the messages are frequent enough to be a cause.
func (c *Complaint) IsRepeated() bool { return c.group.isRepeated() }

// Complaints returns the complaints in a container's log, in the order of their first messages.
func Complaints(text []byte) []*Complaint {
	var all []*Complaint
	byShape := map[string]*Complaint{}
	for line := range messages(text) {
		if !isComplaint(line.message) {
			continue
		}
		key := shape(withoutInput(gist(line.message)), "")
		c := byShape[key]
		if c == nil {
			c = &Complaint{Shape: key, Last: line.at, group: errorGroup{perObject: map[string]int{}}}
			byShape[key] = c
			all = append(all, c)
		}
		c.add(line)
	}
	return all
}

func (c *Complaint) add(line logLine) {
	c.LongestGap = max(c.LongestGap, line.at.Sub(c.Last))
	c.Line, c.Last = quote(line.message), line.at
	c.group.last = line
	c.group.times++
	c.group.perObject[volatile.ReplaceAllString(withoutInput(line.message), "")]++
}

var (
	warningLevel = levelPattern("W", "warn|warning")
	quietLevel   = levelPattern("I", "info|notice|debug|trace")
)

// levelPattern matches a level in the same formats as errorLevel.
func levelPattern(klog, words string) *regexp.Regexp {
	return regexp.MustCompile(`^` + klog + `\d{4} ` +
		`|(?i:\b(?:level|lvl|severity)"?[=:] ?"?(?:` + words + `)\b)` +
		`|^.{0,60}?(?:\b(?:` + strings.ToUpper(words) + `)\b|\[ ?(?:` + words + `)\])|^(?i:` + words + `):`)
}

func isComplaint(message string) bool {
	if isError(message) || warningLevel.MatchString(message) {
		return true
	}
	return reasonWords.MatchString(message) && !quietLevel.MatchString(message)
}

// withoutInput cuts off the input that a plain message quotes, as in `pattern not matched: "..."`.
func withoutInput(message string) string {
	const shortestMessage = 20
	own, _, _ := strings.Cut(message, `"`)
	if len(own) < shortestMessage || messageField.MatchString(message) || detailField.MatchString(message) {
		return message
	}
	return own
}
