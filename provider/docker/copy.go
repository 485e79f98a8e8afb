package docker

import (
	"context"
	"fmt"
	"io"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
)

// CopyTo implements provider.Provider. Engines before 23.0 do not see a running
// node's tmpfs: what is copied there lands below it.
func (p *Provider) CopyTo(ctx context.Context, id, dir string, tar io.Reader) error {
	err := p.api.CopyToContainer(ctx, id, dir, tar, container.CopyToContainerOptions{})
	return p.about(ctx, id, fmt.Sprintf("copying to %q of", dir), explain(err))
}

// CopyFrom implements provider.Provider.
func (p *Provider) CopyFrom(ctx context.Context, id, path string) (io.ReadCloser, error) {
	stream, _, err := p.api.CopyFromContainer(ctx, id, path)
	return stream, p.about(ctx, id, fmt.Sprintf("copying %q of", path), explain(err))
}

// Stat implements provider.Provider. For a copy, older engines start a process.
func (p *Provider) Stat(ctx context.Context, id, path string) error {
	_, err := p.api.ContainerStatPath(ctx, id, path)
	if err != nil && !errdefs.IsNotFound(err) { // the answer to HEAD does not say why
		var stream io.ReadCloser
		if stream, _, err = p.api.CopyFromContainer(ctx, id, path); err == nil {
			return stream.Close()
		}
	}
	return p.about(ctx, id, fmt.Sprintf("looking for %q in", path), explain(err))
}
