package runner

import (
	"cmp"
	"fmt"
	"path/filepath"

	"github.com/onsi/ginkgo/v2/types"
)

// GinkgoName returns the name by which Ginkgo knows the spec.
func (s Spec) GinkgoName() string { return cmp.Or(s.SharedName, s.Name) }

// GinkgoNames returns the names by which Ginkgo knows the specs, in order.
func (p Plan) GinkgoNames() []string {
	names := make([]string, len(p.Specs))
	for i, s := range p.Specs {
		names[i] = s.GinkgoName()
	}
	return names
}

// namer gives each spec of one Ginkgo report a name of its own. Kubernetes has specs that share a name up to v1.34.
type namer struct {
	isShared map[string]bool
	count    map[string]int
}

// newNamer returns a namer for the specs with the given names, which may repeat.
func newNamer(ginkgoNames []string) namer {
	n := namer{isShared: map[string]bool{}, count: map[string]int{}}
	for _, name := range ginkgoNames {
		_, seen := n.isShared[name]
		n.isShared[name] = seen
	}
	return n
}

// name adds the spec's location to a shared name, and a number if the location is shared too.
func (n namer) name(s types.SpecReport) string {
	if !n.isShared[s.FullText()] {
		return s.FullText()
	}
	at := s.LeafNodeLocation
	name := fmt.Sprintf("%s (%s:%d)", s.FullText(), filepath.Base(at.FileName), at.LineNumber)
	n.count[name]++
	if n.count[name] == 1 {
		return name
	}
	return fmt.Sprintf("%s #%d", name, n.count[name])
}
