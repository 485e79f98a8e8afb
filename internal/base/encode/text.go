package encode

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// isControl reports whether r is a control character, which could affect a terminal or break a
// line-based file.
func isControl(r rune) bool {
	return unicode.IsControl(r) || unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

// IsLine reports whether text is valid UTF-8 without control characters. It validates values
// for formats that have no escapes, such as resolv.conf.
func IsLine(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, isControl)
}

// Terminal makes text safe to print. It escapes all control characters except tabs and line breaks,
// using Go syntax. Use it for any text that comes from a pod, node, registry or file.
func Terminal(text string) string {
	return escape(strings.ReplaceAll(text, "\r\n", "\n"), func(r rune) string {
		if r == '\n' || r == '\t' || !isControl(r) {
			return string(r)
		}
		return strings.Trim(strconv.QuoteRuneToASCII(r), "'")
	})
}

// TerminalLine is like Terminal, but also replaces tabs and line breaks with spaces. Use it for
// table cells and status lines.
func TerminalLine(text string) string {
	return strings.NewReplacer("\n", " ", "\t", " ").Replace(Terminal(text))
}

// OneLine collapses each run of whitespace, including line breaks, to one space.
func OneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// FirstLine returns text up to its first line break.
func FirstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}

// Clip truncates text to the given length in bytes, at a rune boundary, and marks the cut with "...".
// For a width in columns, use ansi.Truncate.
func Clip(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "..."
}

// TOML returns text as a TOML basic string.
func TOML(text string) string { return `"` + escape(text, quoted) + `"` }

// Systemd quotes text as one word of a systemd configuration file and escapes "%" specifiers.
func Systemd(text string) string {
	return `"` + strings.ReplaceAll(escape(text, quoted), "%", "%%") + `"`
}

// quoted escapes r, using only the escapes that both TOML and systemd accept.
func quoted(r rune) string {
	switch {
	case r == '"', r == '\\':
		return `\` + string(r)
	case isControl(r):
		return fmt.Sprintf(`\u%04x`, r)
	}
	return string(r)
}

// escape applies a function to each rune of text. Invalid UTF-8 becomes U+FFFD.
func escape(text string, of func(rune) string) string {
	var b strings.Builder
	for _, r := range text {
		b.WriteString(of(r))
	}
	return b.String()
}
