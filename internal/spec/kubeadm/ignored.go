package kubeadm

import (
	"reflect"
	"slices"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// IgnoredKinds returns the kinds in a node's patches that have no effect, because kubeadm reads those documents
// only on the first control plane node. A patch that the first node has too is not ignored.
func IgnoredKinds(node, first clusterconfig.Patches) []string {
	own, _ := parsePatches(node) // Render reports invalid patches
	applied, _ := parsePatches(first)

	var kinds []string
	for _, patch := range own.merges {
		isApplied := slices.ContainsFunc(applied.merges, func(other mergePatch) bool { return reflect.DeepEqual(other, patch) })
		if !isApplied && slices.Contains([]kind{initKind, clusterKind, proxyKind}, patch.kind) {
			kinds = append(kinds, string(patch.kind))
		}
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}
