package report

import (
	"math/bits"
	"slices"
	"strings"
)

// varied returns the sorted matrix fields whose values differ between the reports.
func varied(reports []Named) []string {
	seen := map[string]bool{}
	for _, n := range reports {
		for field := range n.Fields {
			seen[field] = true
		}
	}
	var fields []string
	for field := range seen {
		if slices.ContainsFunc(reports, func(n Named) bool { return n.Fields[field] != reports[0].Fields[field] }) {
			fields = append(fields, field)
		}
	}
	slices.Sort(fields)
	return fields
}

// dependsOn returns the smallest set of fields that explains a spec's results, meaning that reports
// with the same values for those fields agree on whether the spec passed. It returns nil if no set
// does, as for a flake.
func dependsOn(fields []string, reports []Named, results []Result) []string {
	for size := 1; size <= len(fields); size++ {
		for set := range 1 << len(fields) {
			if bits.OnesCount(uint(set)) != size {
				continue
			}
			var some []string
			for i, field := range fields {
				if set&(1<<i) != 0 {
					some = append(some, field)
				}
			}
			if explains(some, reports, results) {
				return some
			}
		}
	}
	return nil
}

func explains(fields []string, reports []Named, results []Result) bool {
	passed := map[string]bool{}
	for i, n := range reports {
		if results[i].State == "" {
			continue
		}
		var values []string
		for _, field := range fields {
			values = append(values, n.Fields[field])
		}
		key := strings.Join(values, "\n")
		if before, ok := passed[key]; ok && before != results[i].State.passedAtOnce() {
			return false
		}
		passed[key] = results[i].State.passedAtOnce()
	}
	return true
}
