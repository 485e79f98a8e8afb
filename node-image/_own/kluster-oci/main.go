// Command kluster-oci is an OCI runtime wrapper that drops settings that the node cannot apply; see
// internal/nodeagent/ocishim. It is a separate binary because it is called several times per
// container, and it starts ten times as fast as kluster-node.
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
