// Package cache stores build outputs in a directory on the host, keyed by the digest of their
// inputs, and prunes unused ones.
//
// This package is not an API: it changes without notice.
package cache

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/gofrs/flock"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/host"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// Store is the build cache. It keeps each build step's output in a directory named after the step
// and the digest of its inputs. These directories are created atomically.
type Store struct{ Dir string }

// Open opens the cache in dir, or the default cache if dir is empty.
func Open(dir string) (*Store, error) {
	if dir == "" {
		base, err := os.UserCacheDir()
		if err != nil {
			return nil, fmt.Errorf("finding the cache directory: %w", err)
		}
		dir = filepath.Join(base, "kluster")
	}
	for _, sub := range []string{"steps", "locks", "tmp", "brought"} {
		if err := os.MkdirAll(filepath.Join(dir, sub), 0o755); err != nil {
			return nil, DiskError(fmt.Errorf("creating the cache directory: %w", err))
		}
	}
	c := &Store{Dir: dir}
	return c, c.sweep(time.Now().Add(-abandonedAge))
}

// TempDir returns the temporary directory of the cache in dir ("" for the default). Files left
// there by a killed process are removed after a day.
func TempDir(dir string) (string, error) {
	c, err := Open(dir)
	if err != nil {
		return "", err
	}
	return filepath.Join(c.Dir, "tmp"), nil
}

// abandonedAge is the age at which temporary files count as abandoned. It is longer than any build
// step takes.
const abandonedAge = 24 * time.Hour

// sweep removes the temporary files that killed builds left behind before the given time.
func (c *Store) sweep(before time.Time) error {
	tmp := filepath.Join(c.Dir, "tmp")
	entries, err := os.ReadDir(tmp)
	if err != nil {
		return fmt.Errorf("reading the cache directory: %w", err)
	}
	for _, e := range entries {
		info, err := e.Info()
		if err != nil || info.ModTime().After(before) {
			continue // already removed, or possibly still in use
		}
		left := filepath.Join(tmp, e.Name())
		if err := unmountBelow(left); err != nil {
			return err
		}
		if err := os.RemoveAll(left); err != nil {
			return fmt.Errorf("removing files left by a killed build: %w", err)
		}
	}
	return nil
}

// OutputName returns the name of a cache entry: the build step's name plus a digest of its inputs.
func OutputName(name string, inputs any) string {
	return name + "-" + nodeimage.DigestOf(encode.JSON(inputs))[len("sha256:"):][:20]
}

// Path returns the directory of a cache entry.
func (c *Store) Path(step string) string { return filepath.Join(c.Dir, "steps", step) }

// Get returns the directory of a cache entry, calling fill to create it if it is missing. A file
// lock keeps concurrent processes from building the same entry twice.
func (c *Store) Get(ctx context.Context, step string, fill func(dir string) error) (string, error) {
	out := c.Path(step)
	if IsMade(out) {
		return out, nil
	}
	lock := lockOf(filepath.Join(c.Dir, "locks", step))
	if _, err := lock.TryLockContext(ctx, lockPoll); err != nil {
		return "", DiskError(err)
	}
	defer lock.Close()
	if IsMade(out) {
		return out, nil
	}
	tmp, err := os.MkdirTemp(filepath.Join(c.Dir, "tmp"), step+"-")
	if err != nil {
		return "", DiskError(err)
	}
	defer os.RemoveAll(tmp)
	if err := fill(tmp); err != nil {
		return "", DiskError(err)
	}
	if err := os.Chmod(tmp, 0o755); err != nil {
		return "", err
	}
	markUsed(tmp)
	return out, DiskError(os.Rename(tmp, out))
}

// IsMade reports whether the output directory exists, and if so marks it as used.
func IsMade(out string) bool {
	if _, err := os.Stat(out); err != nil {
		return false
	}
	markUsed(out)
	return true
}

// markUsed updates the modification time of dir, which Prune treats as the time of last use. It
// ignores errors, because a user who cannot set the time cannot prune the cache either.
func markUsed(dir string) {
	now := time.Now()
	_ = os.Chtimes(dir, now, now)
}

// DiskError wraps err in a *nodeimage.DiskFullError if it was caused by a full disk.
func DiskError(err error) error {
	if err == nil || errors.As(err, new(*nodeimage.DiskFullError)) {
		return err
	}
	if host.DiskFull(err) || nodeimage.SaysDiskFull(err.Error()) {
		return &nodeimage.DiskFullError{Err: err}
	}
	return err
}

const lockPoll = 100 * time.Millisecond

// lockOf returns the lock on a file that the cache's other users can open too.
func lockOf(path string) *flock.Flock { return flock.New(path, flock.SetPermissions(0o644)) }

// Put atomically imports a build output into the cache in dir ("" for the default). It calls fill
// to write the output's files. An existing output is left unchanged.
func Put(ctx context.Context, dir, name string, fill func(dir string) error) error {
	c, err := Open(dir)
	if err != nil {
		return err
	}
	if err := os.WriteFile(c.Brought(name), nil, 0o644); err != nil {
		return DiskError(err)
	}
	_, err = c.Get(ctx, name, fill)
	return err
}

// Brought returns the path of the file that marks a cache entry as imported by "kluster bundle
// load". The file is outside the entry's directory, so that it is not mistaken for build output.
func (c *Store) Brought(step string) string { return filepath.Join(c.Dir, "brought", step) }

// Find returns the directory of a cache entry, or "" if there is none. It falls back to an entry
// for the same build step from "kluster bundle load", if the fits callback accepts it. This lets an
// offline host reuse another kluster release's builds.
func (c *Store) Find(step string, fits func(dir string) bool) (string, error) {
	if IsMade(c.Path(step)) {
		return c.Path(step), nil
	}
	brought, err := os.ReadDir(filepath.Dir(c.Brought(step)))
	if err != nil {
		return "", fmt.Errorf("listing cache entries loaded from bundles: %w", err)
	}
	for _, e := range brought {
		if KindOf(e.Name()) == KindOf(step) && IsMade(c.Path(e.Name())) && fits(c.Path(e.Name())) {
			return c.Path(e.Name()), nil
		}
	}
	return "", nil
}

// KindOf returns a cache entry's name without the digest suffix.
func KindOf(step string) string { return step[:max(0, strings.LastIndexByte(step, '-'))] }
