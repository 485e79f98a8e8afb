package clusterconfig

import (
	"fmt"
	"strings"

	"github.com/kluster-project/kluster/internal/base/suggest"
)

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
	best := suggest.Nearest(written, known)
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
