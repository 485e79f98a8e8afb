package providertest

import (
	"archive/tar"
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/kluster-project/kluster/internal/base/tarstream"
	"github.com/kluster-project/kluster/provider"
)

// fileTree holds files and directories, keyed by absolute path.
type fileTree map[string]File

// treeOf returns the files in an image.
func treeOf(img v1.Image) (fileTree, error) {
	tree := fileTree{"/": {Header: tar.Header{Typeflag: tar.TypeDir, Mode: 0o755}}}
	stream := mutate.Extract(img)
	defer stream.Close()
	return tree, tree.unpack("/", stream)
}

// unpack extracts a tar stream into dir.
func (t fileTree) unpack(dir string, stream io.Reader) error {
	return tarstream.Each(stream, func(header *tar.Header, r io.Reader) error {
		data, err := io.ReadAll(r)
		if err != nil {
			return err
		}
		name := path.Join(dir, header.Name)
		t.addDirs(path.Dir(name))
		t[name] = File{Header: *header, Data: data}
		return nil
	})
}

// addDirs creates dir and any missing parents.
func (t fileTree) addDirs(dir string) {
	for ; ; dir = path.Dir(dir) {
		if _, ok := t[dir]; ok {
			return
		}
		t[dir] = File{Header: tar.Header{Typeflag: tar.TypeDir, Mode: 0o755}}
	}
}

// pack returns a tar archive of a file or directory tree, with names relative to root's parent.
func (t fileTree) pack(root string) ([]byte, error) {
	var files []File
	for _, name := range slices.Sorted(maps.Keys(t)) {
		if name != root && !strings.HasPrefix(name, strings.TrimSuffix(root, "/")+"/") {
			continue
		}
		f := t[name]
		f.Name = path.Join(path.Base(root), strings.TrimPrefix(name, root))
		if f.Typeflag == tar.TypeDir {
			f.Name += "/"
		}
		files = append(files, f)
	}
	return Tar(files...)
}

// CopyTo implements provider.Provider.
func (p *Provider) CopyTo(ctx context.Context, id, dir string, tar io.Reader) error {
	return p.on(ctx, "CopyTo", id, func(node *fakeNode) error {
		if _, ok := node.files[path.Clean(dir)]; !ok {
			return fmt.Errorf("directory %q: %w", dir, provider.ErrNotFound)
		}
		return node.files.unpack(dir, tar)
	})
}

// CopyFrom implements provider.Provider.
func (p *Provider) CopyFrom(ctx context.Context, id, name string) (stream io.ReadCloser, err error) {
	err = p.on(ctx, "CopyFrom", id, func(node *fakeNode) error {
		if _, ok := node.files[path.Clean(name)]; !ok {
			return fmt.Errorf("path %q: %w", name, provider.ErrNotFound)
		}
		data, err := node.files.pack(path.Clean(name))
		stream = io.NopCloser(bytes.NewReader(data))
		return err
	})
	return stream, err
}

// Stat implements provider.Provider.
func (p *Provider) Stat(ctx context.Context, id, name string) error {
	_, err := p.CopyFrom(ctx, id, name)
	return err
}

// ReadFile returns the contents of a file in a node. It returns provider.ErrNotFound if the node or
// file does not exist.
func (p *Provider) ReadFile(id, name string) ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	node, err := p.find(id)
	if err != nil {
		return nil, err
	}
	f, ok := node.files[path.Clean(name)]
	if !ok {
		return nil, fmt.Errorf("file %q of node %q: %w", name, node.Name, provider.ErrNotFound)
	}
	return slices.Clone(f.Data), nil
}

// WriteFile writes a file in a node, to simulate a command that does so.
func (p *Provider) WriteFile(id, name string, data []byte) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	node, err := p.find(id)
	if err != nil {
		return err
	}
	node.files.addDirs(path.Dir(path.Clean(name)))
	node.files[path.Clean(name)] = File{
		Header: tar.Header{Typeflag: tar.TypeReg, Mode: 0o644}, Data: slices.Clone(data),
	}
	return nil
}
