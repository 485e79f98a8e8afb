package create

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/kubeversion"
	"github.com/kluster-project/kluster/internal/loadbalancer"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
)

// ownImages are the preloaded container images that a create itself uses.
type ownImages struct{ agnhost, busybox, provisioner string }

// ensureImage finds the image of every node, and builds the one that belongs to
// the cluster's Kubernetes version when there is none.
func (c *creation) ensureImage(ctx context.Context, step status.Step) error {
	c.forgetSavedImage(ctx)
	fallback := c.Cfg.Image
	if fallback == "" {
		var err error
		if fallback, err = c.findImage(ctx, step); err != nil {
			return err
		}
	}
	for _, n := range c.Cfg.Nodes {
		ref := n.Image
		if ref == "" {
			ref = fallback
		}
		c.Image[n.Name] = ref
	}
	for _, ref := range slices.Compact(slices.Sorted(maps.Values(c.Image))) {
		if err := images.New(c.Manager).Offer(ctx, ref, step); err != nil {
			return err
		}
	}
	if err := c.checkImages(ctx); err != nil || c.access.SeesFiles() {
		return err
	}
	// Of an engine that cannot be seen more is known once it has an image to start.
	var err error
	c.host, err = c.Provider.Host(ctx)
	return err
}

// findImage returns the node image of the cluster's version, which it may replace by its substitute.
func (c *creation) findImage(ctx context.Context, step status.Step) (ref string, err error) {
	balancer := loadbalancer.Get(c.Cfg.Networking.APIBalancer).Name
	asked := c.Cfg.KubernetesVersion
	c.Cfg.KubernetesVersion, err = kubeversion.OrSubstitute(asked, c.Cfg.Substitutes[asked], c.Reporter.Note, func(version string) (err error) {
		ref, err = images.New(c.Manager).FindImage(ctx, images.Options{
			Kubernetes: version, Runtimes: c.Cfg.Runtimes(), Extra: append(c.Cfg.OCIRuntimes(), balancer),
			Conformance: c.restores() && c.opt.From.Content.Conformance,
		}, c.Cfg.ImageFrom, step)
		return err
	})
	return ref, err
}

// checkImages checks that all images are there and speak our protocol, and takes
// the cluster's version and preloaded images from the first one.
func (c *creation) checkImages(ctx context.Context) error {
	for i, n := range c.Cfg.Nodes {
		ref := c.Image[n.Name]
		img, err := c.Provider.Image(ctx, ref)
		if errors.Is(err, provider.ErrNotFound) {
			return fmt.Errorf("node %s: image %q: %w", n.Name, ref, cluster.ErrNoImage)
		}
		if err != nil {
			return err
		}
		m, err := images.ManifestOf(img)
		if err != nil {
			return fmt.Errorf("node %s: image %q: %w", n.Name, ref, err)
		}
		if c.Layers[ref], err = images.LayersOf(img); err != nil {
			return fmt.Errorf("node %s: image %q: %w", n.Name, ref, err)
		}
		if c.Runs[n.Name], err = images.RunsOf(n, m); err != nil {
			return &cluster.InputError{Err: fmt.Errorf("node %s: image %q: %w", n.Name, ref, err)}
		}
		if c.Cfg.KubeadmDefaults && !m.KubeadmDefaults {
			return cluster.UnfitError(fmt.Errorf("node image %q is from a release of kluster that does not support --kubeadm-defaults", ref),
				"build a current image: kluster build node-image --kubernetes-version %s", m.Kubernetes)
		}
		if n.Role == nodespec.RoleControlPlane {
			if err := images.CheckControlPlane(c.Cfg.Networking.APIBalancer, m); err != nil {
				return &cluster.InputError{Err: fmt.Errorf("node %s: image %q: %w", n.Name, ref, err)}
			}
		}
		if i > 0 {
			if err := config.CheckSkew(m.Kubernetes, c.Cfg.KubernetesVersion); err != nil {
				return &cluster.InputError{Err: fmt.Errorf("node %s: image %q: %w", n.Name, ref, err)}
			}
			continue
		}
		if want := c.Cfg.KubernetesVersion; want != "" && want != m.Kubernetes {
			return &cluster.InputError{Err: fmt.Errorf("image %q holds Kubernetes %s, not %s", ref, m.Kubernetes, want)}
		}
		c.Cfg.KubernetesVersion = m.Kubernetes
		if err := images.CheckBalancer(c.Cfg.Networking.APIBalancer, m); err != nil { // it runs this image, too
			return &cluster.InputError{Err: fmt.Errorf("image %q: %w", ref, err)}
		}
		if old := c.Cfg.Lacking(); len(old) > 0 {
			return &cluster.InputError{Err: &config.Invalid{Problems: old}}
		}
		if c.pauseImage, err = images.Preloaded(m, "pause"); err != nil {
			return fmt.Errorf("image %q: %w", ref, err)
		}
		if err := c.images.find(m); err != nil {
			return fmt.Errorf("image %q: %w", ref, err)
		}
	}
	return nil
}

func (s *ownImages) find(m nodespec.Manifest) error {
	var errs []error
	for _, want := range []struct {
		name string
		to   *string
	}{{"agnhost", &s.agnhost}, {"busybox", &s.busybox}, {"local-path-provisioner", &s.provisioner}} {
		ref, err := images.Preloaded(m, want.name)
		*want.to = ref
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
