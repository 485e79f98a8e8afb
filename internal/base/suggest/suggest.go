// Package suggest finds "did you mean" suggestions for misspelled words.
package suggest

import "strings"

// Nearest returns the known word closest to the input, ignoring case, or "" if none is close. Ties
// go to the earlier word. It allows one typo per three letters, and one in a two-letter input.
func Nearest(written string, known []string) string {
	best, distance := "", min(max(1, len(written)/3)+1, len(written))
	for _, k := range known {
		if d := editDistance(strings.ToLower(written), strings.ToLower(k)); d < distance {
			best, distance = k, d
		}
	}
	return best
}

// editDistance returns the number of insertions, deletions, substitutions and adjacent swaps that
// turn a into b.
func editDistance(a, b string) int {
	before, last, row := []int(nil), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			row[j] = min(last[j]+1, row[j-1]+1, last[j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, last, row = last, row, make([]int, len(b)+1)
	}
	return last[len(b)]
}
