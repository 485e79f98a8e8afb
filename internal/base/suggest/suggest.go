// Package suggest finds "did you mean" suggestions for misspelled words.
package suggest

import (
	"strings"

	"github.com/hbollon/go-edlib"
)

// Nearest returns the known word closest to the input, ignoring case, or "" if none is close. Ties
// go to the earlier word. It allows one typo per three letters, and one in a two-letter input.
func Nearest(written string, known []string) string {
	best, distance := "", min(max(1, len(written)/3)+1, len(written))
	for _, k := range known {
		if gap := len(written) - len(k); max(gap, -gap) >= distance { // spares a huge input the comparison
			continue
		}
		if d := edlib.OSADamerauLevenshteinDistance(strings.ToLower(written), strings.ToLower(k)); d < distance {
			best, distance = k, d
		}
	}
	return best
}
