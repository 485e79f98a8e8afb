package kubernetes

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"

	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// maxKept bounds the archives that a node's Secret gets, which holds 1 MiB.
const maxKept = 512 << 10

// current are the files that a node changes itself, and that kluster reads while it is down.
var current = []string{nodespec.NodeFile, nodespec.ManifestFile, nodespec.AdminConf}

// CopyTo implements provider.Provider. Small archives also go into the node's Secret. From there a
// node that is down gets them at its next start, and CopyFrom answers meanwhile.
func (p *Provider) CopyTo(ctx context.Context, id, dir string, archive io.Reader) error {
	r, pod, err := p.lookUp(ctx, id)
	if err != nil {
		return err
	}
	head, err := io.ReadAll(io.LimitReader(archive, maxKept+1))
	small := len(head) <= maxKept
	switch {
	case err != nil:
	case runs(pod):
		err = pathError(p.stream(ctx, r, agent("unpack", dir), provider.Command{Stdin: io.MultiReader(bytes.NewReader(head), archive)}))
	case !small:
		err = fmt.Errorf("%w, and takes at most %d KiB until it does", provider.ErrNotRunning, maxKept>>10)
	}
	if err == nil && small {
		err = p.keepFiles(ctx, r, dir, head, !runs(pod))
	}
	return explain(err, "copying to %s of node %q", dir, r.Name)
}

// CopyFrom implements provider.Provider. Of a node that is down it knows what its Secret holds.
func (p *Provider) CopyFrom(ctx context.Context, id, file string) (io.ReadCloser, error) {
	r, pod, err := p.lookUp(ctx, id)
	if err != nil {
		return nil, err
	}
	read := p.readKept
	if runs(pod) {
		read = p.readLive
	}
	archive, err := read(ctx, r, path.Clean(file))
	return archive, explain(err, "copying %s from node %q", file, r.Name)
}

// Stat implements provider.Provider.
func (p *Provider) Stat(ctx context.Context, id, file string) error {
	archive, err := p.CopyFrom(ctx, id, file)
	if err != nil {
		return err
	}
	return archive.Close()
}

func (p *Provider) readLive(ctx context.Context, r *record, file string) (io.ReadCloser, error) {
	from, to := io.Pipe()
	go func() {
		to.CloseWithError(pathError(p.stream(ctx, r, agent("pack", path.Dir(file), path.Base(file)), provider.Command{Stdout: to})))
	}()
	buffered := bufio.NewReader(from)
	if _, err := buffered.Peek(1); err != nil {
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{buffered, from}, nil
}

func (p *Provider) readKept(ctx context.Context, r *record, file string) (io.ReadCloser, error) {
	secret, err := p.api.CoreV1().Secrets(r.at.Namespace).Get(ctx, r.at.Name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	archive, err := extract(secret.Data[nodespec.PodFilesKey], file)
	return io.NopCloser(bytes.NewReader(archive)), err
}

// pathError makes ErrNotFound of the agent's exit code.
func pathError(err error) error {
	if failed, ok := errors.AsType[*provider.ExecError](err); ok && failed.Code == nodespec.PodNotFound {
		return provider.ErrNotFound
	}
	return err
}

// keepCurrent brings the Secret of a node that runs up to date.
func (p *Provider) keepCurrent(ctx context.Context, r *record) error {
	var archive bytes.Buffer
	if err := p.stream(ctx, r, append(agent("pack", "/"), current...), provider.Command{Stdout: &archive}); err != nil {
		return err
	}
	return p.keepFiles(ctx, r, "/", archive.Bytes(), false)
}

func (p *Provider) keepFiles(ctx context.Context, r *record, dir string, archive []byte, pending bool) error {
	secrets := p.api.CoreV1().Secrets(r.at.Namespace)
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		secret, err := secrets.Get(ctx, r.at.Name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if secret.Data[nodespec.PodFilesKey], err = merge(secret.Data[nodespec.PodFilesKey], dir, archive, pending); err != nil {
			return err
		}
		return errorOf(secrets.Update(ctx, secret, metav1.UpdateOptions{}))
	})
}
