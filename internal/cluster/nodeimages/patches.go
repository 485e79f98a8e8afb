package nodeimages

import (
	"fmt"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// CheckPatches refuses an image that would ignore some of a node's patches, now or after a swap.
func CheckPatches(node nodespec.Node, ref string, m nodespec.Manifest) error {
	for _, config := range []cri.Patchable{cri.DockerConfig, cri.CRIOConfig} {
		if config.IsPatched(node) && !m.PatchesAllRuntimes {
			return cluster.PreconditionError(
				fmt.Errorf("node image %q was built by a kluster release that does not support %s", ref, config.Field),
				"build a current image: kluster build node-image --kubernetes-version %s --runtime %s",
				m.Kubernetes, strings.Join(m.Runtimes, ","))
		}
	}
	return nil
}
