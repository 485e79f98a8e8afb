package report

import (
	"maps"
	"math/bits"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// variedFields returns the sorted names of the test matrix settings that differ between reports.
func variedFields(reports []Named) []string {
	fields := xslices.FlatMap(reports, func(n Named) []string { return slices.Collect(maps.Keys(n.Fields)) })
	slices.Sort(fields)
	return xslices.Filter(slices.Compact(fields), func(field string) bool {
		return slices.ContainsFunc(reports, func(n Named) bool { return n.Fields[field] != reports[0].Fields[field] })
	})
}

// dependsOn returns the smallest set of test matrix settings that predicts whether a spec passes:
// any two reports that agree on those settings also agree on the outcome. It returns nil if no such
// set exists, for example because the spec is flaky.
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
		key := strings.Join(xslices.Map(fields, func(field string) string { return n.Fields[field] }), "\n")
		if before, ok := passed[key]; ok && before != results[i].State.passedFirstTry() {
			return false
		}
		passed[key] = results[i].State.passedFirstTry()
	}
	return true
}
