package plan

import (
	"slices"

	"github.com/onsi/ginkgo/v2/types"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// AllSuite has every spec of the Kubernetes test binary.
const AllSuite = "all"

// Narrowest returns the name of the smallest suite that has all wanted specs. Both arguments hold the
// labels of specs: wanted ones, and those of the whole binary.
func (t *Table) Narrowest(wanted, binary [][]string) string {
	best, size := AllSuite, len(binary)
	for _, name := range t.Names() {
		suite, err := t.Find(name)
		if err != nil || suite.Program != Stock || len(suite.Specs) > 0 || suite.OfDrivers() {
			continue
		}
		has, err := types.ParseLabelFilter(suite.Labels)
		if err != nil || slices.ContainsFunc(wanted, func(labels []string) bool { return !has(labels) }) {
			continue
		}
		if n := len(xslices.Filter(binary, has)); n < size {
			best, size = name, n
		}
	}
	return best
}
