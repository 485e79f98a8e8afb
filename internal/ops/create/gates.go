package create

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
)

// checkGates refuses a feature gate with which upstream's release would not start. Other builds may have
// other gates, so they get a warning.
func checkGates(ctx context.Context, b *provision.Batch, rendered map[string]kubeadm.Node) error {
	var gates []kubeadm.Gate
	for _, n := range b.Cfg.Nodes {
		for _, gate := range rendered[n.Name].Gates {
			if !slices.Contains(gates, gate) {
				gates = append(gates, gate)
			}
		}
	}

	var warnings []string
	for _, gate := range gates {
		problem := gate.Check()
		if problem.IsCertain && runsReleases(ctx, b) {
			hint := failure.Hint("remove it from featureGates or from your patches, or choose another Kubernetes version")
			return &cluster.InputError{Err: failure.With(errors.New(problem.Text), hint)}
		}
		if problem.Text != "" && !slices.Contains(warnings, problem.Text) {
			warnings = append(warnings, problem.Text)
		}
	}

	for _, warning := range warnings {
		b.Reporter.Note("warning: the cluster may not start: %s", warning)
	}
	return nil
}

// runsReleases reports whether all nodes are known to run upstream's Kubernetes.
func runsReleases(ctx context.Context, b *provision.Batch) bool {
	for _, n := range b.Cfg.Nodes {
		ref := cmp.Or(n.Image, b.Cfg.Image)
		if ref == "" {
			continue
		}
		img, _ := b.Provider.Image(ctx, ref) // an image that must be pulled has no manifest yet
		manifest, err := nodeimages.ManifestOf(img)
		if err != nil || nodeimages.HasCustomKubernetes(manifest) {
			return false
		}
	}
	return true
}
