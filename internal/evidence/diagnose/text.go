package diagnose

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// OneLine collapses each run of whitespace, including line breaks, to one space.
func OneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// Clip truncates text to the given length in bytes, at a rune boundary, and marks the cut with
// "...".
func Clip(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	for limit > 0 && !utf8.RuneStart(text[limit]) {
		limit--
	}
	return text[:limit] + "..."
}

// maxQuote limits the length of a message that a cause quotes.
const maxQuote = 400

func quote(message string) string { return Clip(OneLine(message), maxQuote) }

// generated matches the parts of a message that differ between repeats: words with a digit, such as
// times, IDs and addresses, and the suffixes of generated names.
var generated = regexp.MustCompile(`[\w.-]*\d[\w.-]*|-[bcdfghjklmnpqrstvwxz]{5,10}\b`)

// shape returns the same text for messages that differ only in generated parts and in the namespace.
func shape(message, namespace string) string {
	if namespace != "" {
		message = strings.ReplaceAll(message, namespace, "0")
	}
	return generated.ReplaceAllString(message, "*")
}

func containsAny(text string, parts ...string) bool {
	for _, part := range parts {
		if strings.Contains(text, part) {
			return true
		}
	}
	return false
}
