// Package wrapper lists the OCI runtimes that kluster-oci wraps. It is separate from package cri, whose
// dependencies would slow down the start of a binary that runs several times for each container.
package wrapper

import (
	"path"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Runtime is an OCI runtime with kluster's wrapper; see cri.OCI for the fields.
type Runtime struct {
	Name, Binary, Shim, Spec string
}

// Prefix is the path prefix of the wrappers. The runtime's name is appended.
const Prefix = "/usr/local/sbin/kluster-oci-"

// Runc and Crun are the runtimes in node images.
var (
	Runc = Runtime{Name: "runc", Binary: "/usr/local/sbin/runc", Shim: "/usr/local/sbin/kluster-oci"}
	// Debian 12's crun accepts only OCI spec version 1.0. Relabeling a newer spec as 1.0 is safe,
	// because newer versions only add fields.
	Crun = Runtime{Name: "crun", Binary: "/usr/bin/crun", Shim: Prefix + "crun", Spec: "1.0.2"}
)

// Added describes a runtime that "kluster component add" installed.
func Added(name string) Runtime {
	return Runtime{Name: name, Binary: path.Join(nodespec.ReplacedBin, name), Shim: Prefix + name}
}
