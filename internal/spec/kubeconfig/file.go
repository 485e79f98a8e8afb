package kubeconfig

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/input"
)

// Merge copies the current context of conf, including its cluster and user, into the file at path
// and switches the file to that context. It creates the file if necessary, and sets its mode to
// 0600 or stricter. Merge may return a warning for the user even if it fails.
func Merge(ctx context.Context, path string, conf []byte) (warning string, err error) {
	e, err := Parse(conf)
	if err != nil {
		return "", err
	}
	if err = createDirs(path); err == nil {
		warning, err = change(ctx, path, func(old []byte) ([]byte, error) { return withEntry(old, e) })
	}
	if err != nil {
		return warning, fmt.Errorf("adding context %s to kubeconfig %s: %w", e.Name, path, err)
	}
	return warning, nil
}

// Remove deletes the named cluster, user and context from the file at path, if present, and resets
// current-context if it pointed to them. The creations argument lists the IDs of the deleted
// clusters. An entry with any other ID is kept: it belongs to another cluster with the same name.
// Remove may return both a warning and an error.
func Remove(ctx context.Context, path, name string, creations []string) (warning string, err error) {
	old, err := input.Kubeconfig.ReadFile(path)
	// ENOTDIR means that a parent of path is a file.
	absent := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
	if absent || old != nil && !bytes.Contains(old, []byte(name)) { // someone else's file may be broken
		return "", nil
	}
	warning, err = change(ctx, path, func(old []byte) ([]byte, error) {
		if by := CreationIn(old, name); by != "" && !slices.Contains(creations, by) {
			return old, nil
		}
		return withoutEntry(old, name)
	})
	if err != nil {
		return warning, fmt.Errorf("removing context %s from kubeconfig %s: %w", name, path, err)
	}
	return warning, nil
}

// CreationIn returns the unique cluster ID stored in the named context, or "" if there is none. The context
// may have been renamed.
func CreationIn(conf []byte, name string) string {
	c, err := clientcmd.Load(conf)
	if err != nil {
		return ""
	}
	for _, entry := range append([]string{name}, markedContexts(c, name)...) {
		if c.Contexts[entry] != nil {
			return creationOf(c.Contexts[entry])
		}
	}
	return ""
}

// createDirs creates the parent directories of path and of its symlink target.
func createDirs(path string) error {
	path, target, err := locate(path)
	if err != nil {
		return err
	}
	for _, p := range []string{path, target} {
		if err := os.MkdirAll(filepath.Dir(p), 0o700); err != nil {
			return err
		}
	}
	return nil
}

// change locks the file at path, following symlinks, and replaces its content with the result of f.
func change(ctx context.Context, path string, f func(old []byte) ([]byte, error)) (warning string, err error) {
	path, target, err := locate(path)
	if err != nil {
		return "", err
	}
	unlock, notes, err := lockAll(ctx, path, target)
	warning = strings.Join(notes, "; ")
	if err != nil {
		return warning, err
	}
	defer unlock()

	old, err := read(target)
	if err != nil {
		return warning, err
	}
	data, err := f(old.data)
	if err != nil {
		return warning, err
	}
	if bytes.Equal(data, old.data) && old.mode == old.mode&0o600 {
		return warning, nil
	}
	return warning, replace(target, content{data: data, mode: old.mode & 0o600})
}

// locate resolves the symlinks in path and returns two results: link has only the parent
// directories resolved, and target is fully resolved.
func locate(path string) (link, target string, err error) {
	if link, err = host.ResolveDir(path); err != nil {
		return "", "", err
	}
	target, err = host.Resolve(link)
	return link, target, err
}
