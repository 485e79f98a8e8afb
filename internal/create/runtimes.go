package create

import (
	"context"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/kube/cri"
)

// checkRuntimes checks that the host can run the nodes' OCI runtimes.
func (c *creation) checkRuntimes(ctx context.Context) error {
	return hostcheck.KVM(ctx, c.Env, xslices.Map(c.Cfg.Nodes, func(n clusterconfig.Node) string { return n.OCIRuntime })...)
}

// noteRuntimes adds usage notes and known limitations of the nodes' runtimes to the summary.
func (c *creation) noteRuntimes() {
	for _, name := range c.Cfg.OCIRuntimes() {
		if oci, err := cri.GetOCI(name); err == nil && oci.Sandbox != nil {
			c.Note("pods with runtimeClassName: " + oci.Class() + " run with " + name + "; all others run with runc")
		}
	}
	var noted []string
	for _, n := range c.Cfg.Nodes {
		runtime := c.Runs[n.Name].Runtime
		if slices.Contains(noted, runtime.Name) {
			continue
		}
		noted = append(noted, runtime.Name)
		if len(runtime.Limits) > 0 {
			c.Note("limitations of " + runtime.Name + ": " + strings.Join(runtime.Limits, "; "))
		}
		if !runtime.TakesPatches && len(c.Cfg.Patches.Containerd)+len(c.Cfg.Patches.ContainerdJSON6902) > 0 {
			c.Note("containerd configuration patches are ignored on nodes that use " + runtime.Name)
		}
	}
}
