package logdump

import (
	"bytes"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
)

// An excerpt shows more lines after a cause's own, because a stack trace follows its panic.
const (
	linesBefore, linesAfter = 4, 12
	maxExcerptLine          = 1500
)

// excerptLine is a line of an exported file, near the one that shows a cause.
type excerptLine struct {
	Number int
	Text   string
}

// locate sets the line numbers of causes, and returns the excerpt of each, or nil.
func (e *export) locate(causes []diagnose.Cause) [][]excerptLine {
	excerpts := make([][]excerptLine, len(causes))
	for i, c := range causes {
		if c.Find == "" {
			continue
		}
		text, _ := e.out.ReadFile(c.File) // a size limit may have left it out
		at := bytes.Index(text, []byte(c.Find))
		if at < 0 {
			at = bytes.Index(text, e.out.Redact([]byte(c.Find)))
		}
		if at < 0 {
			continue
		}
		causes[i].LineNumber = bytes.Count(text[:at], []byte("\n")) + 1
		excerpts[i] = excerpt(text, causes[i].LineNumber)
	}
	return excerpts
}

func excerpt(text []byte, around int) []excerptLine {
	var lines []excerptLine
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if number > around+linesAfter {
			break
		}
		if number >= around-linesBefore {
			lines = append(lines, excerptLine{number, encode.Clip(strings.TrimRight(string(line), "\n"), maxExcerptLine)})
		}
	}
	return lines
}
