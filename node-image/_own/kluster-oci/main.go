// Command kluster-oci wraps an OCI runtime and drops the settings that the node cannot apply; see
// internal/nodeagent/ocishim. Under the name kluster-ipam, it is the pod network's IPAM plugin. Both run
// several times per pod, so they are kept out of the kluster-node binary, which takes five times as
// long to start.
package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/kluster-project/kluster/internal/nodeagent/ipam"
	"github.com/kluster-project/kluster/internal/nodeagent/ocishim"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	if filepath.Base(os.Args[0]) == ipam.Name {
		return ipam.Run(context.Background())
	}
	return ocishim.Run(os.Args) // on success, it execs the real runtime and does not return
}
