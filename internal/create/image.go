package create

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/kube/kubeversion"
	"github.com/kluster-project/kluster/internal/kube/loadbalancer"
	"github.com/kluster-project/kluster/node-image/cache"
)

// ownImages holds the references of the preloaded images that this package uses.
type ownImages struct{ busybox, provisioner string }

// ensureImage resolves each node's image. It builds the image for the cluster's Kubernetes version
// if none exists.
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
		c.Image[n.Name] = cmp.Or(n.Image, fallback)
	}
	for _, ref := range slices.Compact(slices.Sorted(maps.Values(c.Image))) {
		if err := nodeimages.Offer(ctx, c.Env, ref, step); err != nil {
			return err
		}
	}
	if err := c.checkImages(ctx); err != nil || c.access.SeesFiles() {
		return err
	}
	// Query the host again now that a node image exists. With a remote container engine, the provider
	// needs an image to detect some host details.
	var err error
	c.host, err = c.Provider.Host(ctx)
	return err
}

// DefaultImage returns the image that Run would use for the nodes that do not set their own. It pulls
// or builds that image if necessary.
func DefaultImage(ctx context.Context, env *cluster.Env, config *clusterconfig.Cluster) (string, error) {
	if config.Image != "" {
		return config.Image, nil
	}
	if release, err := cache.UseCache(ctx, env.CacheDir); err == nil { // see Run
		defer release()
	}
	cfg := *config
	c := &creation{Batch: provision.New(env, &cfg)}
	return c.findImage(ctx, status.Hidden(env.Reporter))
}

// findImage returns the node image for the cluster's Kubernetes version. If that version is
// unavailable, it may switch the cluster to a fallback patch release.
func (c *creation) findImage(ctx context.Context, step status.Step) (ref string, err error) {
	balancer := loadbalancer.Get(c.Cfg.Networking.APIBalancer).Name
	asked := c.Cfg.KubernetesVersion
	c.Cfg.KubernetesVersion, err = kubeversion.OrSubstitute(asked, c.Cfg.Substitutes[asked], c.Reporter.Note, func(version string) (err error) {
		ref, err = nodeimages.Find(ctx, c.Env, nodeimages.Options{
			Kubernetes: version, Runtimes: c.Cfg.Runtimes(), Extra: append(c.Cfg.OCIRuntimes(), balancer),
			Conformance: c.restores() && c.opt.From.Content.Conformance,
		}, c.Cfg.ImageFrom, step)
		return err
	})
	return ref, err
}

// checkImages checks that all node images exist and are compatible with this kluster. The first
// node's image determines the Kubernetes version and the preloaded images.
func (c *creation) checkImages(ctx context.Context) error {
	for i, n := range c.Cfg.Nodes {
		ref := c.Image[n.Name]
		m, err := c.ReadImage(ctx, ref)
		if err != nil {
			return fmt.Errorf("node %s: image %q: %w", n.Name, ref, err)
		}
		if c.Runs[n.Name], err = nodeimages.RunsOf(n, m); err != nil {
			return &cluster.InputError{Err: fmt.Errorf("node %s: image %q: %w", n.Name, ref, err)}
		}
		if c.Cfg.KubeadmDefaults && !m.KubeadmDefaults {
			return cluster.PreconditionError(fmt.Errorf("node image %q was built by a kluster release that does not support --kubeadm-defaults", ref),
				"build a current image: kluster build node-image --kubernetes-version %s", m.Kubernetes)
		}
		if n.Role == nodespec.RoleControlPlane {
			if err := nodeimages.CheckControlPlane(c.Cfg.Networking.APIBalancer, m); err != nil {
				return &cluster.InputError{Err: fmt.Errorf("node %s: image %q: %w", n.Name, ref, err)}
			}
		}
		if i > 0 {
			if err := clusterconfig.CheckSkew(m.Kubernetes, c.Cfg.KubernetesVersion); err != nil {
				return &cluster.InputError{Err: fmt.Errorf("node %s: image %q: %w", n.Name, ref, err)}
			}
			continue
		}
		if want := c.Cfg.KubernetesVersion; want != "" && want != m.Kubernetes {
			return &cluster.InputError{Err: fmt.Errorf("image %q contains Kubernetes %s, not %s", ref, m.Kubernetes, want)}
		}
		c.Cfg.KubernetesVersion = m.Kubernetes
		if err := nodeimages.CheckBalancer(c.Cfg.Networking.APIBalancer, m); err != nil { // the load balancer uses the first node's image
			return &cluster.InputError{Err: fmt.Errorf("image %q: %w", ref, err)}
		}
		if old := c.Cfg.Lacking(); len(old) > 0 {
			return &cluster.InputError{Err: &clusterconfig.Invalid{Problems: old}}
		}
		if err := c.findPreloaded(m); err != nil {
			return fmt.Errorf("image %q: %w", ref, err)
		}
	}
	return nil
}

func (c *creation) findPreloaded(m nodespec.Manifest) error {
	var errs [3]error
	c.pauseImage, errs[0] = nodeimages.Preloaded(m, "pause")
	c.images.busybox, errs[1] = nodeimages.Preloaded(m, "busybox")
	c.images.provisioner, errs[2] = nodeimages.Preloaded(m, "local-path-provisioner")
	return errors.Join(errs[:]...)
}
