package nodeimages

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Offer makes a node image available to new nodes. It pulls an image that the container engine
// lacks or, if nodes run as pods, pushes a local one to their registry. The caller reports an image
// that is still missing.
func Offer(ctx context.Context, env *cluster.Env, ref string, to status.Reporter) error {
	if env.HostCluster() != nil {
		return pushToHost(ctx, env, ref, to)
	}
	if exists, err := imageExists(ctx, env, ref); exists || err != nil || !canPull(env, ref) {
		return err
	}
	if isGenerated(ref) { // Docker Hub's repository of that name is not kluster's
		return pullPublished(ctx, env, ref, status.Hidden(to))
	}
	if clusterconfig.HasKindName(ref) {
		if is, err := IsNodeImage(ctx, env, ref); !is && err == nil {
			return failure.New(fmt.Sprintf("image %q is kind's node image, which kluster cannot run", ref),
				failure.Hint("omit --image, or build an image of that version: kluster build node-image --kubernetes-version VERSION"))
		}
	}
	// A missing node image has always had status 1, whatever the reason.
	return failure.With(Pull(ctx, env, ref, to), failure.Exit(failure.CodeFailed))
}

// WouldPull reports whether Offer would try to download an image.
func WouldPull(ctx context.Context, env *cluster.Env, ref string) bool {
	if env.HostCluster() != nil || !canPull(env, ref) {
		return false
	}
	if client, err := download.FromEnv(envLookup(env)); err != nil || client.Offline {
		return false
	}
	exists, err := imageExists(ctx, env, ref)
	return !exists && err == nil
}

func canPull(env *cluster.Env, ref string) bool {
	if isGenerated(ref) {
		return env.Repository != ""
	}
	_, err := imagestream.QualifiedName(ref)
	return err == nil && env.Provider.Abilities().Pull != nil
}

// isGenerated reports whether a reference is in the repository in which kluster names its builds.
func isGenerated(ref string) bool { return strings.HasPrefix(ref, nodespec.ImageRepository+":") }

// pullPublished loads an image from the repository of published images, if that has it.
func pullPublished(ctx context.Context, env *cluster.Env, ref string, step status.Step) error {
	r, err := newRequest(ctx, env, Options{}, step)
	if err != nil {
		return err
	}
	r.plainRefs = []string{ref}
	f, err := r.findPublished(ctx)
	if f == nil || err != nil {
		return err
	}
	return loadImage(ctx, env, f, step)
}

// inspectTimeout limits how long an unreachable registry delays a cluster that may not need it.
const inspectTimeout = 10 * time.Second

// IsNodeImage reports whether an image that is named like kind's was built by kluster. It reads the
// labels in the container engine, or else in the image's registry, and downloads no layer.
func IsNodeImage(ctx context.Context, env *cluster.Env, ref string) (bool, error) {
	if local, err := env.ImageStore().Image(ctx, ref); err == nil {
		return local.Labels[nodespec.LabelManifest] != "", nil
	}
	if clusterconfig.IsKindsOwn(ref) {
		return false, nil
	}
	opts, err := BuildOptions(ctx, env, status.Discard)
	if err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	remote, err := withoutUpstream(opts.Downloads).Image(ctx, ref, "", opts.Arch)
	if err != nil {
		return false, err
	}
	config, err := v1.ParseConfigFile(bytes.NewReader(remote.Config))
	if err != nil {
		return false, fmt.Errorf("reading the configuration of %s: %w", ref, err)
	}
	return config.Config.Labels[nodespec.LabelManifest] != "", nil
}

// withoutUpstream returns a client for an address that the user named, to which KLUSTER_UPSTREAM
// does not apply.
func withoutUpstream(c *download.Client) *download.Client {
	return &download.Client{Offline: c.Offline, HubMirrors: c.HubMirrors, Login: c.Login, Proxies: c.Proxies}
}

// HasOwnImage reports whether a node runs the user's image, rather than one that kluster provides.
func HasOwnImage(n cluster.Node) bool {
	manifest, _ := ManifestOf(provider.Image{Labels: n.Labels}) // a node without one has nothing custom
	return HasCustom(manifest) || !isGenerated(n.Image)
}
