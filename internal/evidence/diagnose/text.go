package diagnose

import (
	"regexp"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// maxQuote limits the length of a message that a cause quotes.
const maxQuote = 400

func quote(message string) string { return encode.Clip(encode.OneLine(message), maxQuote) }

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
