package logdump

import (
	"strings"
	"unicode/utf8"

	"github.com/kluster-project/kluster/internal/base/redact"
)

// oneLine collapses each run of whitespace, including line breaks, to one space.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// clip truncates text to the given length in bytes, at a rune boundary, and marks the cut with
// "...".
func clip(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	for limit > 0 && !utf8.RuneStart(text[limit]) {
		limit--
	}
	return text[:limit] + "..."
}

// redact removes secrets from the summary before it is encoded, because JSON or HTML escaping could
// hide them from the redaction rules.
func (s *Summary) redact() {
	hide := func(text *string) { *text = string(redact.Text([]byte(*text))) }
	for i := range s.Causes {
		hide(&s.Causes[i].Text)
		hide(&s.Causes[i].Line)
	}
	for i := range s.Missing {
		hide(&s.Missing[i])
	}
}
