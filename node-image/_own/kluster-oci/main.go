// Command kluster-oci wraps an OCI runtime and drops the settings that the node cannot apply; see
// internal/nodeagent/ocishim. It runs several times per container, so it is kept out of the
// kluster-node binary, which takes ten times as long to start.
package main

import (
	"fmt"
	"os"

	"github.com/kluster-project/kluster/internal/nodeagent/ocishim"
)

func main() {
	err := ocishim.Run(os.Args)
	fmt.Fprintln(os.Stderr, err) // on success, Run execs the real runtime and does not return
	os.Exit(1)
}
