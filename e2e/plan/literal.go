package plan

import (
	"regexp"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/e2e/report"
)

// tagForm matches what may be a tag in a spec's name, unless it is escaped. Shorter ones, such as
// "[Pp]" and "[0-9]", are character classes.
var tagForm = regexp.MustCompile(`\\.|\[[^\[\]\\]{4,}\]`)

// Literal escapes the --focus and --skip values, and the tags in them, that occur in one of the
// names. As regular expressions, they would be invalid or match other specs.
func Literal(flags report.Filter, names []string) report.Filter {
	flags.Focus = escapeAll(flags.Focus, names)
	flags.Skip = escapeAll(flags.Skip, names)
	return flags
}

func escapeAll(values, names []string) []string {
	var escaped []string
	for _, value := range values {
		escaped = append(escaped, escape(value, names))
	}
	return escaped
}

func escape(value string, names []string) string {
	occurs := func(text string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, text) })
	}
	switch {
	case IsPlain(value):
		return value
	case slices.Contains(names, value):
		return regexp.QuoteMeta(value) + "$"
	case occurs(value):
		return regexp.QuoteMeta(value)
	}
	return tagForm.ReplaceAllStringFunc(value, func(tag string) string {
		if strings.HasPrefix(tag, "[") && occurs(tag) {
			return regexp.QuoteMeta(tag)
		}
		return tag
	})
}

// IsPlain reports whether Literal leaves a value alone, whatever the names are.
func IsPlain(value string) bool {
	return !strings.Contains(value, "[") && anyMatch([]string{"^(?:" + value + ")$"}, value)
}
