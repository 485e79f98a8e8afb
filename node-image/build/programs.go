package build

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// programFile returns the host path of a built or downloaded component.
func (b *builder) programFile(p *parts, prog *nodeimage.Program) (string, error) {
	switch prog.Kind {
	case nodeimage.KindFile:
		return prog.Path, nil
	case nodeimage.KindModule:
		return filepath.Join(p.outputs[prog.Graph], prog.Output+nodeimage.Exe(b.r.OS)), nil
	case nodeimage.KindC, nodeimage.KindRelease:
		return filepath.Join(p.outputs[singly(prog)], prog.Name), nil
	case nodeimage.KindDebian, nodeimage.KindText:
		return "", nil // handled by builder.program
	}
	return "", fmt.Errorf("component %s: unknown kind %q", prog.Name, prog.Kind)
}

// program returns the host path and digest of the named component.
func (b *builder) program(ctx context.Context, p *parts, name string) (file, digest string, err error) {
	prog := b.r.Program(name)
	if prog == nil {
		return "", "", fmt.Errorf("unknown component %q", name)
	}
	if file, err = b.programFile(p, prog); err != nil {
		return "", "", err
	}
	if prog.Kind == nodeimage.KindFile {
		return file, prog.Digest, ctx.Err()
	}
	switch prog.Kind {
	case nodeimage.KindDebian:
		file, err = b.extracted(ctx, p, prog)
	case nodeimage.KindText:
		file, err = b.moduleText(ctx, prog)
	}
	if err != nil {
		return "", "", err
	}
	digest, err = keptDigest(file)
	return file, digest, err
}

// extracted extracts a component from its Debian root and returns its host path.
func (b *builder) extracted(ctx context.Context, p *parts, prog *nodeimage.Program) (string, error) {
	layer := p.roots[prog.Root].layer
	inputs := []string{layer.meta.DiffID.String(), prog.File}
	dir, err := b.step(ctx, "file-"+prog.Name, inputs, func(dir string) error {
		data, _, err := readMember(layer.path, prog.File)
		if err != nil {
			return err
		}
		return writeFile(filepath.Join(dir, prog.Name), bytes.NewReader(data))
	})
	return filepath.Join(dir, prog.Name), err
}

// moduleText copies a component from its module and returns its host path.
func (b *builder) moduleText(ctx context.Context, prog *nodeimage.Program) (string, error) {
	g := b.r.Graph(prog.Graph)
	dir, err := b.moduleFiles(ctx, g, g.Modules[0], prog.File)
	return filepath.Join(dir, path.Base(prog.File)), err
}

// keptDigest returns the digest of a cached file. The digest is stored next to the file for reuse.
func keptDigest(file string) (string, error) {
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

// placedFile is a component's file in a layer. Link is an optional symlink to Path.
type placedFile struct {
	Path, Digest string
	Link         string `json:",omitempty"`
	// Mode defaults to 0755.
	Mode int64 `json:",omitempty"`

	from string
}

// place returns a component's location in its layer. A shared component gets a symlink at its
// target path.
func place(p nodeimage.Program, from, digest string) placedFile {
	if p.Kind == nodeimage.KindText {
		return placedFile{Path: p.Target, Digest: digest, Mode: 0o644, from: from}
	}
	if !p.Shared {
		return placedFile{Path: p.Target, Digest: digest, from: from}
	}
	return placedFile{Path: path.Join(nodeimage.ProgramFolder(p.Layer), p.Name), Digest: digest, Link: p.Target, from: from}
}

// programLayer builds a layer from files.
func (b *builder) programLayer(ctx context.Context, name string, files []placedFile) (*fileLayer, error) {
	dir, err := b.step(ctx, "layer-"+name, files, func(dir string) error {
		return writeLayer(dir, func(w *layerWriter) { writePrograms(w, files) })
	})
	if err != nil {
		return nil, err
	}
	return openLayer(dir)
}

func writePrograms(w *layerWriter, files []placedFile) {
	for _, f := range files {
		w.hostFile(f.Path, cmp.Or(f.Mode, 0o755), f.from)
		if f.Link != "" {
			w.link(f.Link, f.Path)
		}
	}
}
