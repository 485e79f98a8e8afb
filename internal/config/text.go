package config

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"golang.org/x/text/width"

	"github.com/kluster-project/kluster/internal/suggest"
)

// PlainText decodes a file that begins with a byte-order mark: PowerShell's ">" and some
// editors save UTF-16. What has none stays as it is.
func PlainText(data []byte) []byte {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return data
	}
	return text
}

// strangers are characters that look like nothing, or like others, and end up in files that
// are copied from web pages and chats.
var strangers = []struct {
	is   func(line string) bool
	hint string
}{
	{func(l string) bool { return strings.HasPrefix(strings.TrimSpace(l), "```") }, "a line is a Markdown fence: take it out, and the one at the end"},
	{func(l string) bool { return strings.Contains(l, "\u00a0") }, "a line has a non-breaking space in it: type it as a usual one"},
	{func(l string) bool { return strings.HasPrefix(strings.TrimLeft(l, " "), "\t") }, "a line begins with a tab: YAML wants spaces"},
	{isFullWidth, "a line has full-width letters in it: type them as usual ones"},
}

func isFullWidth(text string) bool { return width.Fold.String(text) != text }

// strangerIn is a hint for a line that is no YAML, from 1, or for the one before it, which some
// errors are about; "" where nothing strange is in them.
func strangerIn(data []byte, line int) string {
	lines := bytes.Split(data, []byte("\n"))
	if line < 1 || line > len(lines) {
		return ""
	}
	for _, text := range [][]byte{lines[line-1], lines[max(0, line-2)]} {
		for _, s := range strangers {
			if s.is(string(text)) {
				return s.hint
			}
		}
	}
	return ""
}

// nearestOrAll is `did you mean "x"?` for the known word nearest to what was
// written, or a list of the known words where none is near.
func nearestOrAll(written string, known []string) string {
	if hint := nearest(written, known); hint != "" || len(known) == 0 {
		return hint
	}
	return "known: " + strings.Join(known, ", ")
}

// nearest is `did you mean "x"?`, or what to do without a thing that kluster lacks, or "".
func nearest(written string, known []string) string {
	if hint := unoffered[written]; hint != "" {
		return hint
	}
	if plain := width.Fold.String(written); plain != written && slices.Contains(known, plain) {
		return fmt.Sprintf("these are full-width letters: type %q", plain)
	}
	best := suggest.Nearest(shorten(written), known)
	if best == "" {
		return ""
	}
	return fmt.Sprintf("did you mean %q?", best)
}

// alternatives is "a, b or c".
func alternatives(words []string) string {
	last := len(words) - 1
	if last < 1 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + " or " + words[last]
}
