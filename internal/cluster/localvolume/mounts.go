package localvolume

import (
	"slices"

	"github.com/kluster-project/kluster/internal/cluster"
)

// HostMounts holds the container paths of nodes' extraMounts.
type HostMounts []string

// Overlap reports whether a directory is inside a host mount, or contains one. Such a volume is never
// saved, because restoring it would overwrite the user's files.
func (m HostMounts) Overlap(dir string) bool {
	return slices.ContainsFunc(m, func(at string) bool { return cluster.Within(dir, at) || cluster.Within(at, dir) })
}
