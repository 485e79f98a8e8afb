package docker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/registry"
	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/provider"
)

// Images implements provider.ImageStore.
func (p *Provider) Images(ctx context.Context, sel provider.Selector) ([]provider.Image, error) {
	list, err := p.api.ImageList(ctx, image.ListOptions{Filters: labelFilter(sel)})
	if err != nil {
		return nil, fmt.Errorf("listing images: %w", explain(err))
	}
	images := make([]provider.Image, 0, len(list))
	for _, held := range list {
		images = append(images, provider.Image{
			ID:      held.ID,
			Refs:    realTags(held.RepoTags),
			Digests: slices.DeleteFunc(held.RepoDigests, func(d string) bool { return d == "<none>@<none>" }),
			Labels:  held.Labels,
			Size:    held.Size,
			Created: time.Unix(held.Created, 0),
		})
	}
	return images, nil
}

// Image implements provider.Provider.
func (p *Provider) Image(ctx context.Context, ref string) (provider.Image, error) {
	held, err := p.api.ImageInspect(ctx, ref)
	if err != nil {
		return provider.Image{}, fmt.Errorf("looking up image %q: %w", ref, explain(err))
	}
	img := provider.Image{
		ID: held.ID, Refs: realTags(held.RepoTags), Size: held.Size,
		DiffIDs: held.RootFS.Layers, OS: held.Os, Arch: held.Architecture, Digests: held.RepoDigests,
	}
	img.Content = digest.FromBytes(slices.Concat(encode.JSON(held.RootFS.Layers), encode.JSON(held.Config))).String()
	if !byManifest(held) {
		img.Config = held.ID
	}
	if held.Config != nil {
		img.Labels, img.Command = held.Config.Labels, slices.Concat(held.Config.Entrypoint, held.Config.Cmd)
	}
	// Created stays zero if the image has no creation date.
	img.Created, _ = time.Parse(time.RFC3339Nano, held.Created)
	return img, nil
}

// byManifest reports whether an image's ID is its manifest or index digest, as in the containerd
// image store. Before API 1.48, the snapshotter name is the only way to detect that store.
func byManifest(held image.InspectResponse) bool {
	return held.Descriptor != nil || held.GraphDriver.Name == "overlayfs"
}

// pull implements provider.Abilities.Pull.
func (p *Provider) pull(ctx context.Context, ref string) error {
	named, err := reference.ParseDockerRef(ref)
	if err != nil {
		return fmt.Errorf("pulling image %q: %w", ref, err)
	}
	user, loginErr := p.credentials(ctx, reference.Domain(named))
	err = p.pullAs(ctx, named, user)
	// An expired login must not block a public image.
	if err == nil || user != (provider.Credentials{}) && p.pullAs(ctx, named, provider.Credentials{}) == nil {
		return nil
	}
	return fmt.Errorf("pulling image %q: %w", ref, errors.Join(err, loginErr))
}

func (p *Provider) pullAs(ctx context.Context, ref reference.Named, user provider.Credentials) error {
	auth, err := registry.EncodeAuthConfig(registry.AuthConfig{Username: user.Username, Password: user.Password, IdentityToken: user.IdentityToken})
	if err != nil {
		return err
	}
	answer, err := p.api.ImagePull(ctx, ref.String(), image.PullOptions{RegistryAuth: auth})
	if err != nil {
		return explain(err)
	}
	defer answer.Close()
	return readAnswer(answer, followPull(ctx))
}

// followPull returns a function that adds up the progress of a pull's layers.
func followPull(ctx context.Context) func(answerLine) {
	layers := map[string]layerProgress{}
	return func(line answerLine) {
		switch line.Status {
		case "Downloading":
			layers[line.ID] = line.ProgressDetail
		case "Download complete":
			layers[line.ID] = layerProgress{Current: layers[line.ID].Total, Total: layers[line.ID].Total}
		default:
			return
		}
		var done, total int64
		for _, layer := range layers {
			done += layer.Current
			total += layer.Total
		}
		provider.ReportPull(ctx, done, total)
	}
}

// TagImage implements provider.ImageStore.
func (p *Provider) TagImage(ctx context.Context, ref, name string) error {
	if err := p.api.ImageTag(ctx, ref, name); err != nil {
		return fmt.Errorf("tagging image %q as %q: %w", ref, name, explain(err))
	}
	return nil
}

// RemoveImage implements provider.ImageStore.
func (p *Provider) RemoveImage(ctx context.Context, ref string) error {
	_, err := p.api.ImageRemove(ctx, ref, image.RemoveOptions{PruneChildren: true})
	if err != nil && !errdefs.IsNotFound(err) {
		return fmt.Errorf("removing image %q: %w", ref, explain(err))
	}
	return nil
}

// realTags returns tags without their docker.io prefix, and drops the "<none>:<none>" placeholder.
func realTags(tags []string) []string {
	return slices.DeleteFunc(xslices.Map(tags, familiar), func(t string) bool { return t == "<none>:<none>" })
}

// familiar converts a full name from Podman ("docker.io/library/app") to the Docker form ("app").
func familiar(ref string) string {
	if named, err := reference.ParseNamed(ref); err == nil {
		return reference.FamiliarString(named)
	}
	return ref
}
