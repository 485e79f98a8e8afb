package cluster

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/pki"
	"github.com/kluster-project/kluster/provider"
)

// maxFileSize bounds a file that is taken from one node for another.
const maxFileSize = 8 << 20

// readTree reads a file or all files of a folder in a node, with modes and links.
func (m *Manager) readTree(ctx context.Context, id, at string) ([]nodespec.File, error) {
	stream, err := m.Provider.CopyFrom(ctx, id, at)
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	var files []nodespec.File
	for r := tar.NewReader(stream); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", at, err)
		}
		f := nodespec.File{Path: path.Join(path.Dir(at), h.Name), Mode: uint32(h.Mode & 0o7777)}
		switch h.Typeflag {
		case tar.TypeSymlink:
			f.Link = h.Linkname
		case tar.TypeReg:
			if f.Data, err = io.ReadAll(io.LimitReader(r, maxFileSize)); err != nil {
				return nil, fmt.Errorf("reading %s: %w", f.Path, err)
			}
		default:
			continue
		}
		files = append(files, f)
	}
}

// Shared is what nodes have in common that were made together, taken from one of them.
type Shared struct {
	// every node has the first, and control planes the others too.
	Every, Authority, ControlPlanes []nodespec.File
	// Admin is a kubeconfig of the cluster's administrator inside of it.
	Admin []byte
	CA    *pki.Authority
}

// everyNodes are the folders and files of what every node has, each with which of its
// files.
var everyNodes = []struct {
	at    string
	takes func(name string) bool
}{
	{nodespec.MirrorsDir, func(name string) bool { return path.Ext(name) == ".json" }},
	{nodespec.AuthoritiesDir, func(name string) bool { return path.Ext(name) == ".crt" }},
	{PullSecrets, func(string) bool { return true }},
	{"/etc/systemd/system/sockets.target.wants", func(name string) bool { return strings.HasPrefix(name, "kluster-registry@") }},
}

// ReadKeys reads the files of pki.Shared from a control plane, by name.
func (m *Manager) ReadKeys(ctx context.Context, from provider.Node) (map[string]nodespec.File, error) {
	all, err := m.readTree(ctx, from.ID, pki.Dir)
	byName := map[string]nodespec.File{}
	for _, f := range all {
		if name := strings.TrimPrefix(f.Path, pki.Dir+"/"); slices.Contains(pki.Shared, name) {
			byName[name] = f
		}
	}
	return byName, err
}

// ReadShared reads it from a control plane, with paths that its programs read besides.
func (m *Manager) ReadShared(ctx context.Context, from provider.Node, mounted []string) (*Shared, error) {
	read := func(at string) ([]nodespec.File, error) {
		files, err := m.readTree(ctx, from.ID, at)
		return files, Ignore(err, func(err error) bool { return errors.Is(err, provider.ErrNotFound) })
	}
	s := &Shared{}
	byName, err := m.ReadKeys(ctx, from)
	if err != nil {
		return nil, err
	}
	for _, name := range pki.Shared {
		if f, ok := byName[name]; ok {
			s.Authority = append(s.Authority, f)
		}
	}
	if s.CA, err = pki.Read(byName["ca.crt"].Data, byName["ca.key"].Data, time.Now()); err != nil {
		return nil, fmt.Errorf("%s: %w", from.Name, err)
	}
	for _, folder := range everyNodes {
		files, err := read(folder.at)
		if err != nil {
			return nil, err
		}
		s.Every = append(s.Every, slices.DeleteFunc(files, func(f nodespec.File) bool { return !folder.takes(path.Base(f.Path)) })...)
	}
	// Of the rest every node has its own.
	mounted = slices.DeleteFunc(slices.Clone(mounted), func(at string) bool { return Within(at, pki.Dir) || !Within(at, "/etc") })
	for _, at := range append(mounted, nodespec.RecordFile, nodespec.ReadyFile) {
		files, err := read(at)
		if err != nil {
			return nil, err
		}
		s.ControlPlanes = append(s.ControlPlanes, files...)
	}
	s.Admin, err = m.ReadFile(ctx, from.ID, AdminConf)
	return s, err
}

// Within reports whether a path is a folder or lies below it.
func Within(at, folder string) bool { return at == folder || strings.HasPrefix(at, folder+"/") }
