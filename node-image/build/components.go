package build

import (
	"archive/tar"
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// binary returns the host path and digest of the named component.
func (b *builder) binary(ctx context.Context, p *parts, name string) (file, digest string, err error) {
	prog := b.r.Program(name)
	if prog == nil {
		return "", "", fmt.Errorf("unknown component %q", name)
	}
	switch prog.Kind {
	case nodeimage.KindFile:
		return prog.Path, prog.Digest, ctx.Err()
	case nodeimage.KindModule:
		file = filepath.Join(p.outputs[prog.Graph], prog.Output+nodeimage.Exe(b.r.OS))
	case nodeimage.KindC, nodeimage.KindRelease:
		file = filepath.Join(p.outputs[binaryKey(prog)], prog.Name)
	case nodeimage.KindDebian:
		file, err = b.extracted(ctx, p, prog)
	case nodeimage.KindText:
		file, err = b.moduleFiles(ctx, b.r.Graph(prog.Graph), "", prog.File)
		file = filepath.Join(file, path.Base(prog.File))
	default:
		err = fmt.Errorf("component %s: unknown kind %q", prog.Name, prog.Kind)
	}
	if err != nil {
		return "", "", err
	}
	digest, err = cachedDigest(file)
	return file, digest, err
}

// extracted copies a component out of its Debian root file system and returns the copy's host path.
func (b *builder) extracted(ctx context.Context, p *parts, prog *nodeimage.Program) (string, error) {
	layer := p.roots[prog.Root].layer
	inputs := []string{layer.meta.DiffID.String(), prog.File}
	dir, err := b.step(ctx, "file-"+prog.Name, inputs, func(dir string) error {
		data, _, err := readMember(layer.path, prog.File)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, prog.Name), data, 0o755)
	})
	return filepath.Join(dir, prog.Name), err
}

// cachedDigest returns the digest of a cached file. The digest is stored next to the file for
// reuse.
func cachedDigest(file string) (string, error) {
	kept := filepath.Join(filepath.Dir(file), "."+filepath.Base(file)+".digest")
	if data, err := os.ReadFile(kept); err == nil {
		return string(data), nil
	}
	digest, err := nodeimage.DigestFile(file)
	if err != nil {
		return "", err
	}
	return digest, os.WriteFile(kept, []byte(digest), 0o644)
}

// placedFile is a file to add to an image layer. Link is an optional symlink to Path.
type placedFile struct {
	Path, Digest string
	Link         string `json:",omitempty"`
	// Mode defaults to 0755.
	Mode int64 `json:",omitempty"`

	from string
}

// place decides where to install a file in the node image. If nodes can share one copy of a binary,
// it goes in a directory named after its image layer, with a symlink at the usual path.
func place(p nodeimage.Program, from, digest string) placedFile {
	if p.Kind == nodeimage.KindText {
		return placedFile{Path: p.Target, Digest: digest, Mode: 0o644, from: from}
	}
	if !p.Shared {
		return placedFile{Path: p.Target, Digest: digest, from: from}
	}
	return placedFile{Path: path.Join(nodeimage.ProgramFolder(p.Layer), p.Name), Digest: digest, Link: p.Target, from: from}
}

func writeBinaries(w *layerWriter, files []placedFile) {
	for _, f := range files {
		w.hostFile(f.Path, tar.Header{Mode: cmp.Or(f.Mode, 0o755)}, f.from)
		if f.Link != "" {
			w.link(f.Link, f.Path)
		}
	}
}
