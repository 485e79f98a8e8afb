// Command containerd-shim-runsc-v1 is gVisor's containerd shim. Unlike upstream's, it also starts
// on nodes that lack the privilege to protect it from the OOM killer.
package main

import (
	_ "unsafe" // for go:linkname

	"github.com/containerd/containerd/pkg/userns"
	"gvisor.dev/gvisor/shim/v1/cli"
)

// inUserNS is containerd's cached result of detecting a user namespace. When it is true, the shim
// ignores a failure to lower its oom_score_adj.
//
//go:linkname inUserNS github.com/containerd/containerd/pkg/userns.inUserNS
var inUserNS bool

func main() {
	userns.RunningInUserNS()
	inUserNS = true
	cli.Main()
}
