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

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// maxStoredSize limits the size of an archive stored in a node's Secret, because Kubernetes limits
// Secrets to 1 MiB.
const maxStoredSize = 512 << 10

// mutableFiles lists files that a running node may change. kluster must be able to read them after
// the node has stopped.
var mutableFiles = []string{nodespec.NodeFile, nodespec.ManifestFile, nodespec.AdminConf}

// CopyTo implements provider.Provider. It also saves small archives in the node's Secret, so that
// copying works while the node is stopped. A stopped node extracts them on its next start.
func (p *Provider) CopyTo(ctx context.Context, id, dir string, archive io.Reader) error {
	r, pod, err := p.lookUp(ctx, id)
	if err != nil {
		return err
	}
	head, err := io.ReadAll(io.LimitReader(archive, maxStoredSize+1))
	small := len(head) <= maxStoredSize
	switch {
	case err != nil:
	case isRunning(pod):
		err = pathError(p.stream(ctx, r, agent("unpack", dir), provider.Command{Stdin: io.MultiReader(bytes.NewReader(head), archive)}))
	case !small:
		err = fmt.Errorf("%w: cannot copy more than %d KiB to a stopped node", provider.ErrNotRunning, maxStoredSize>>10)
	}
	if err == nil && small {
		err = p.storeFiles(ctx, r, dir, head, !isRunning(pod))
	}
	return explain(err, "copying to %s in node %q", dir, r.Name)
}

// CopyFrom implements provider.Provider. For a stopped node, only the files in its Secret are
// available.
func (p *Provider) CopyFrom(ctx context.Context, id, file string) (io.ReadCloser, error) {
	r, pod, err := p.lookUp(ctx, id)
	if err != nil {
		return nil, err
	}
	read := p.readStored
	if isRunning(pod) {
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

func (p *Provider) readStored(ctx context.Context, r *record, file string) (io.ReadCloser, error) {
	secret, err := p.api.CoreV1().Secrets(r.at.Namespace).Get(ctx, r.at.Name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	archive, err := extract(secret.Data[nodespec.PodFilesKey], file)
	return io.NopCloser(bytes.NewReader(archive)), err
}

// pathError returns ErrNotFound if a copy command in the pod failed because of a missing path.
func pathError(err error) error {
	if failed, ok := errors.AsType[*provider.ExecError](err); ok && failed.Code == nodespec.PodNotFound {
		return provider.ErrNotFound
	}
	return err
}

// storeMutableFiles saves a node's config files in its Secret, so they can be read after it stops.
func (p *Provider) storeMutableFiles(ctx context.Context, r *record) error {
	var archive bytes.Buffer
	if err := p.stream(ctx, r, append(agent("pack", "/"), mutableFiles...), provider.Command{Stdout: &archive}); err != nil {
		return err
	}
	return p.storeFiles(ctx, r, "/", archive.Bytes(), false)
}

func (p *Provider) storeFiles(ctx context.Context, r *record, dir string, archive []byte, pending bool) error {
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
