package docker

import (
	"context"
	"fmt"
	"io"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
)

// CopyTo implements provider.Provider. Docker before 23.0 ignores a running node's tmpfs mounts, so
// files copied there end up hidden under the mount.
func (p *Provider) CopyTo(ctx context.Context, id, dir string, tar io.Reader) error {
	send := p.copyTo
	if p.traits.copiesPerMount {
		send = p.copyPerMount
	}
	return p.nodeError(ctx, id, fmt.Sprintf("copying to %q in", dir), explain(send(ctx, id, dir, tar)))
}

func (p *Provider) copyTo(ctx context.Context, id, dir string, tar io.Reader) error {
	return p.api.CopyToContainer(ctx, id, dir, tar, container.CopyToContainerOptions{})
}

// CopyFrom implements provider.Provider.
func (p *Provider) CopyFrom(ctx context.Context, id, path string) (io.ReadCloser, error) {
	stream, _, err := p.api.CopyFromContainer(ctx, id, path)
	return stream, p.nodeError(ctx, id, fmt.Sprintf("copying %q from", path), explain(err))
}

// Stat implements provider.Provider. It is cheaper than CopyFrom, which makes older Docker versions
// spawn a process.
func (p *Provider) Stat(ctx context.Context, id, path string) error {
	_, err := p.api.ContainerStatPath(ctx, id, path)
	if err != nil && !errdefs.IsNotFound(err) { // a HEAD response has no error message, so retry with GET
		var stream io.ReadCloser
		if stream, _, err = p.api.CopyFromContainer(ctx, id, path); err == nil {
			return stream.Close()
		}
	}
	return p.nodeError(ctx, id, fmt.Sprintf("looking for %q in", path), explain(err))
}
