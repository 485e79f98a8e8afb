package cluster

import (
	"archive/tar"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"time"

	"github.com/kluster-project/kluster/internal/base/tarstream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// ReadFile reads a file from a machine, which need not be running.
func (n Node) ReadFile(ctx context.Context, path string) ([]byte, error) {
	files, err := n.ReadTree(ctx, path)
	if err != nil {
		return nil, err
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("%s is not a file", path)
	}
	return files[0].Data, nil
}

// maxFileSize limits the size of a file read from a node.
const maxFileSize = 8 << 20

// ReadTree reads a file, or all files under a directory, from a node. It preserves modes and
// symlinks, and fails if a file is larger than maxFileSize.
func (n Node) ReadTree(ctx context.Context, at string) ([]nodespec.File, error) {
	var files []nodespec.File
	err := n.Walk(ctx, at, func(f nodespec.File, content io.Reader) error {
		if f.Link == "" {
			data, err := io.ReadAll(io.LimitReader(content, maxFileSize+1))
			if err != nil {
				return fmt.Errorf("reading %s: %w", f.Path, err)
			}
			if len(data) > maxFileSize {
				return fmt.Errorf("%s is larger than %d MiB", f.Path, maxFileSize>>20)
			}
			f.Data = data
		}
		files = append(files, f)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return files, nil
}

// Walk calls visit for a file, or for all files and symlinks under a directory, in a node. The
// files have no Data: visit reads as much of their content as it needs.
func (n Node) Walk(ctx context.Context, at string, visit func(f nodespec.File, content io.Reader) error) error {
	stream, err := n.Env.Provider.CopyFrom(ctx, n.ID, at)
	if err != nil {
		return err
	}
	defer stream.Close()
	return tarstream.Each(stream, func(h *tar.Header, content io.Reader) error {
		if h.Typeflag != tar.TypeReg && h.Typeflag != tar.TypeSymlink {
			return nil
		}
		f := nodespec.File{Path: path.Join(path.Dir(at), h.Name), Mode: uint32(h.Mode & 0o7777), Link: h.Linkname}
		return visit(f, content)
	})
}

// ReadJSON decodes a JSON file in a node. The what parameter describes the file in errors.
func ReadJSON[T any](ctx context.Context, n Node, file, what string) (value T, err error) {
	data, err := n.ReadFile(ctx, file)
	if err != nil {
		return value, fmt.Errorf("reading %s: %w", what, err)
	}
	if err := json.Unmarshal(data, &value); err != nil {
		return *new(T), fmt.Errorf("parsing %s on node %s: %w", file, n.Name, err)
	}
	return value, nil
}

// PutFiles copies files into a node, which need not be running.
func (n Node) PutFiles(ctx context.Context, files ...nodespec.File) error {
	archive, err := TarOf(files, time.Now())
	if err != nil {
		return fmt.Errorf("archiving files for %s: %w", n.Name, err)
	}
	return n.Env.Provider.CopyTo(ctx, n.ID, "/", archive)
}
