package provision

import (
	"context"
	"fmt"
	"slices"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// startsKubelet reports whether f is the kubelet's configuration file. The kubelet starts only if
// this file exists.
func startsKubelet(f nodespec.File) bool { return f.Path == "/var/lib/kubelet/config.yaml" }

// WithoutKubelet removes the kubelet's configuration from a list of files, so that the kubelet does
// not start at boot. Use StartKubelet to start it later.
func WithoutKubelet(files []nodespec.File) []nodespec.File {
	return slices.DeleteFunc(files, startsKubelet)
}

// StartKubelet starts the kubelet on a node that was booted without one; see WithoutKubelet.
func (b *Rendered) StartKubelet(ctx context.Context, n cluster.Node) error {
	if config, ok := xslices.Find(b.Kubeadm[n.Name].Files, startsKubelet); ok {
		if err := n.PutFiles(ctx, config); err != nil {
			return err
		}
	}
	if err := n.Run(ctx, "systemctl", "start", "kubelet"); err != nil {
		return fmt.Errorf("starting the kubelet on node %s: %w", n.Name, err)
	}
	return nil
}
