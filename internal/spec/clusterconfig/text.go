package clusterconfig

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"golang.org/x/text/width"

	"github.com/kluster-project/kluster/internal/base/suggest"
)

// PlainText converts text that starts with a byte-order mark to UTF-8, and returns other data
// unchanged. It is needed because PowerShell redirection and some editors write UTF-16.
func PlainText(data []byte) []byte {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return data
	}
	return text
}

// pasteMistakes detects stray or look-alike characters that are common in text pasted from web pages
// and chats.
var pasteMistakes = []struct {
	is   func(line string) bool
	hint string
}{
	{func(l string) bool { return strings.HasPrefix(strings.TrimSpace(l), "```") }, "remove the Markdown code fences"},
	{func(l string) bool { return strings.Contains(l, "\u00a0") }, "replace the non-breaking space with a regular space"},
	{func(l string) bool { return strings.HasPrefix(strings.TrimLeft(l, " "), "\t") }, "indent with spaces, not tabs"},
	{isFullWidth, "replace the full-width characters with ASCII"},
}

func isFullWidth(text string) bool { return width.Fold.String(text) != text }

// pasteHint returns a hint for a YAML syntax error on the given 1-based line, or "". It also checks
// the previous line, because the parser reports some errors one line late.
func pasteHint(data []byte, line int) string {
	lines := bytes.Split(data, []byte("\n"))
	if line < 1 || line > len(lines) {
		return ""
	}
	for _, text := range [][]byte{lines[line-1], lines[max(0, line-2)]} {
		for _, s := range pasteMistakes {
			if s.is(string(text)) {
				return s.hint
			}
		}
	}
	return ""
}

// nearestOrAll returns a `did you mean "x"?` hint, or lists the known values if none is similar.
func nearestOrAll(written string, known []string) string {
	if hint := nearest(written, known); hint != "" || len(known) == 0 {
		return hint
	}
	return "known: " + strings.Join(known, ", ")
}

// nearest returns a hint for an unrecognized value: `did you mean "x"?` for a typo, or a workaround
// for a well-known unsupported value. Otherwise it returns "".
func nearest(written string, known []string) string {
	if hint := unsupportedHints[written]; hint != "" {
		return hint
	}
	if plain := width.Fold.String(written); plain != written && slices.Contains(known, plain) {
		return fmt.Sprintf("replace the full-width characters with %q", plain)
	}
	best := suggest.Nearest(shorten(written), known)
	if best == "" {
		return ""
	}
	return fmt.Sprintf("did you mean %q?", best)
}

// alternatives joins words as "a, b or c".
func alternatives(words []string) string {
	last := len(words) - 1
	if last < 1 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + " or " + words[last]
}
