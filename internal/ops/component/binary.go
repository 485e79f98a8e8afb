package component

import (
	"context"
	"debug/elf"
	"debug/macho"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
)

// Source names a component and its binary or Go main package on the host.
type Source struct {
	Name string
	Path string // absolute
}

// ParseSources parses NAME=PATH arguments, and checks that the paths exist.
func ParseSources(args []string) ([]Source, error) {
	var sources []Source
	for _, arg := range args {
		name, path, _ := strings.Cut(arg, "=")
		if name == "" || path == "" {
			return nil, &cluster.InputError{Err: fmt.Errorf("invalid component %q: expected NAME=PATH, such as runc=./runc", arg)}
		}
		if slices.ContainsFunc(sources, func(s Source) bool { return s.Name == name }) {
			return nil, &cluster.InputError{Err: fmt.Errorf("component %s is given twice", name)}
		}
		path, err := filepath.Abs(path)
		if err == nil {
			_, err = os.Stat(path)
		}
		if err != nil {
			return nil, &cluster.InputError{Err: fmt.Errorf("component %s: %w", name, err)}
		}
		sources = append(sources, Source{name, path})
	}
	return sources, nil
}

// IsPackage reports whether the source must be compiled.
func (s Source) IsPackage() bool {
	info, err := os.Stat(s.Path)
	return err == nil && info.IsDir()
}

// Binary is an open Linux executable.
type Binary struct {
	Source
	Digest string

	file    *os.File
	content *io.SectionReader
	loader  string // the dynamic loader; empty for a static binary
	temp    string // a directory to remove
}

// Binaries is a list of binaries that the caller must close.
type Binaries []*Binary

// Close closes the binaries and removes those that Open compiled.
func (all Binaries) Close() {
	for _, b := range all {
		b.file.Close()
		os.RemoveAll(b.temp)
	}
}

// Open opens the binary of each source, compiling it first if the source is a Go package. It checks
// that the binaries match the nodes' OS and architecture.
func Open(ctx context.Context, sources []Source, build Build, reporter status.Reporter) (Binaries, error) {
	var all Binaries
	for _, s := range sources {
		b := &Binary{Source: s}
		all = append(all, b)
		if err := b.open(ctx, build, reporter); err != nil {
			all.Close()
			return nil, err
		}
	}
	return all, nil
}

func (b *Binary) open(ctx context.Context, build Build, reporter status.Reporter) (err error) {
	path := b.Path
	if b.IsPackage() {
		if b.temp, err = os.MkdirTemp("", "kluster-component-"); err != nil {
			return err
		}
		// Delete the binary once it is open, so that it does not leak if kluster is killed. If the
		// OS cannot delete open files, Close deletes it later.
		defer os.RemoveAll(b.temp)
		path = filepath.Join(b.temp, "binary")
		if err := build.compile(ctx, b.Source, path, reporter); err != nil {
			return err
		}
	}
	info, err := os.Stat(path)
	if err == nil && !info.Mode().IsRegular() { // opening a pipe would block
		err = fmt.Errorf("%s is not a regular file", b.Path)
	}
	if err == nil {
		b.file, err = os.Open(path)
	}
	if err == nil {
		b.content = io.NewSectionReader(b.file, 0, info.Size())
		err = b.inspect(build.Arch)
	}
	if err != nil {
		return &cluster.InputError{Err: err}
	}
	sum, err := digest.FromReader(io.NewSectionReader(b.content, 0, b.content.Size()))
	b.Digest = sum.String()
	return err
}

var machines = map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}

// inspect checks the binary's platform and finds its dynamic loader.
func (b *Binary) inspect(arch string) error {
	hint := failure.Hint("build it with GOOS=linux GOARCH=%s, or pass the directory of its Go main package", arch)
	f, err := elf.NewFile(b.content)
	if err != nil {
		if _, err := macho.NewFile(b.content); err == nil {
			return failure.New(b.Path+" is a macOS binary, but nodes run Linux", hint)
		}
		if b.temp != "" {
			return errors.New(b.Path + " is not a main package")
		}
		return failure.New(b.Path+" is not a Linux executable", hint)
	}
	if want, known := machines[arch]; known && f.Machine != want {
		return failure.New(fmt.Sprintf("%s is built for %s, but the nodes are %s", b.Path, archOf(f.Machine), arch), hint)
	}
	for _, p := range f.Progs {
		if p.Type == elf.PT_INTERP {
			loader, err := io.ReadAll(io.LimitReader(p.Open(), maxPath))
			b.loader = strings.TrimRight(string(loader), "\x00")
			return err
		}
	}
	return nil
}

const maxPath = 4096

func archOf(m elf.Machine) string {
	for name, known := range machines {
		if known == m {
			return name
		}
	}
	return strings.ToLower(strings.TrimPrefix(m.String(), "EM_"))
}
