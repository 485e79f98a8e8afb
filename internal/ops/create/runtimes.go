package create

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/cluster/runtimesettings"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// checkRuntimes checks that the host can run the nodes' OCI runtimes.
func checkRuntimes(ctx context.Context, env *cluster.Env, cfg *clusterconfig.Cluster) error {
	return hostcheck.KVM(ctx, env, xslices.Map(cfg.Nodes, func(n clusterconfig.Node) string { return n.OCIRuntime })...)
}

// noteRuntimes adds usage notes and known limitations of the nodes' runtimes to the summary.
func noteRuntimes(b *provision.Imaged) {
	for _, name := range b.Cfg.OCIRuntimes() {
		if oci, err := cri.GetOCI(name); err == nil && oci.Sandbox != nil {
			b.Note("pods with runtimeClassName: " + oci.Class() + " run with " + name + "; all others run with runc")
		}
	}
	for _, n := range b.Cfg.Nodes {
		limitations := b.Runs[n.Name].Features().Limitations
		note := "limitations of " + n.RuntimeText() + ": " + strings.Join(limitations, "; ")
		if len(limitations) > 0 && !slices.Contains(b.Notes, note) {
			b.Note(note)
		}
	}
	for _, config := range cri.Patchables() {
		noteIgnoredPatches(b, config)
	}
}

func noteIgnoredPatches(b *provision.Imaged, config cri.Patchable) {
	var others []string
	for _, n := range b.Cfg.Nodes {
		runtime := b.Runs[n.Name]
		isPatched := config.IsPatched(b.Cfg.WithRuntimePatches(nodespec.Node{}, n))
		if isPatched && runtime.Patchable.Field != config.Field && !slices.Contains(others, runtime.Name) {
			others = append(others, runtime.Name)
		}
	}
	if len(others) > 0 {
		b.Note(config.Owner + " configuration patches are ignored on nodes that use " + strings.Join(others, " or "))
	}
}

// warnOfUnusedSettings asks only the nodes that have the user's settings for a runtime.
func warnOfUnusedSettings(ctx context.Context, b *provision.Batch) {
	var nodes []cluster.Node
	for _, n := range b.Cfg.Nodes {
		patches := b.Cfg.WithRuntimePatches(nodespec.Node{}, n)
		isConfigured := func(config cri.Patchable) bool {
			isMounted := func(m clusterconfig.Mount) bool { return cluster.Within(m.ContainerPath, path.Dir(config.File)) }
			return config.IsPatched(patches) || slices.ContainsFunc(n.Mounts, isMounted)
		}
		if slices.ContainsFunc(cri.Patchables(), isConfigured) {
			nodes = append(nodes, b.Nodes[n.Name])
		}
	}
	runtimesettings.ReportUnused(ctx, b.Env, nodes)
}
