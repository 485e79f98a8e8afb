package cache

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/kluster-project/kluster/internal/base/host"
)

// PruneOptions selects the cache entries that Prune removes.
type PruneOptions struct {
	// Unused is how long an entry must be unused before it is removed. Entries from offline bundles
	// are kept, because the host may be unable to rebuild them. A value of 0 removes everything.
	Unused time.Duration
	DryRun bool // report without removing
}

// Pruned lists the entries that Prune removed, or would remove in a dry run.
type Pruned struct {
	Outputs []PrunedOutput
	// Bytes is the disk space freed. It excludes files that a remaining entry hard-links to.
	Bytes int64
}

// PrunedOutput is a removed cache entry, or a temporary file left by a killed process.
type PrunedOutput struct {
	Name  string // "build-kubernetes-0123456789abcdef0123"
	Left  bool   // left by a killed process
	Bytes int64  // total size of its files
}

// errCacheInUse is the error that [Alone] returns while another process is using the cache.
var errCacheInUse = errors.New("the cache is in use by another kluster command; try again when it has finished")

// UseCache takes a shared lock on the cache in dir ("" for the default), which prevents pruning.
// Hold the lock while building a node image, and until the built image has been read.
func UseCache(ctx context.Context, dir string) (release func(), err error) {
	c, err := Open(dir)
	if err != nil {
		return nil, err
	}
	lock := lockOf(c.inUse())
	if _, err := lock.TryRLockContext(ctx, lockPoll); err != nil {
		return nil, DiskError(err)
	}
	return func() { lock.Close() }, nil
}

// inUse returns the path of the cache's lock file. UseCache takes a shared lock on the file, and
// [Alone] takes an exclusive lock.
func (c *Store) inUse() string { return filepath.Join(c.Dir, "locks", "in-use") }

// Alone takes an exclusive lock on the cache in dir ("" for the default) until release is called.
// It fails if the cache is in use.
func Alone(dir string) (release func(), err error) {
	c, err := Open(dir)
	if err != nil {
		return nil, err
	}
	lock := lockOf(c.inUse())
	isFree, err := lock.TryLock()
	if err != nil {
		return nil, DiskError(err)
	}
	if !isFree {
		return nil, errCacheInUse
	}
	return func() { lock.Close() }, nil
}

// Prune removes unused entries and leftover temporary files from the cache in dir ("" for the
// default). The caller must hold the exclusive lock (see [Alone]). On error, the result lists the
// entries removed so far.
func Prune(ctx context.Context, dir string, opt PruneOptions) (Pruned, error) {
	c, err := Open(dir)
	if err != nil {
		return Pruned{}, err
	}
	stale, err := c.stale(time.Now().Add(-opt.Unused), opt.Unused == 0)
	if err != nil {
		return Pruned{}, err
	}
	var pruned Pruned
	links := diskUsage{names: map[uint64]uint64{}}
	for _, out := range stale {
		if ctx.Err() != nil {
			return pruned, context.Cause(ctx)
		}
		path := c.Path(out.Name)
		if out.Left {
			path = filepath.Join(c.Dir, "tmp", out.Name)
		}
		if out.Bytes, err = links.add(path); err != nil {
			return pruned, fmt.Errorf("measuring the size of cache entry %s: %w", out.Name, err)
		}
		if !opt.DryRun {
			if err := c.remove(path, out); err != nil {
				return pruned, fmt.Errorf("removing %s from the cache: %w", out.Name, err)
			}
			links.gone = maps.Clone(links.names)
		}
		pruned.Outputs, pruned.Bytes = append(pruned.Outputs, out), links.freed
	}
	return pruned, nil
}

// stale returns the cache entries last used before the given time, and all temporary files. No
// temporary file is in use, because the caller holds the exclusive lock.
func (c *Store) stale(before time.Time, all bool) ([]PrunedOutput, error) {
	var out []PrunedOutput
	for _, sub := range []string{"tmp", "steps"} {
		entries, err := os.ReadDir(filepath.Join(c.Dir, sub))
		if err != nil {
			return nil, fmt.Errorf("reading the cache: %w", err)
		}
		for _, e := range entries {
			if sub == "tmp" {
				out = append(out, PrunedOutput{Name: e.Name(), Left: true})
				continue
			}
			info, err := e.Info()
			if err != nil {
				return nil, fmt.Errorf("reading the cache: %w", err)
			}
			_, err = os.Stat(c.Brought(e.Name()))
			if !info.ModTime().After(before) && (all || errors.Is(err, fs.ErrNotExist)) {
				out = append(out, PrunedOutput{Name: e.Name()})
			}
		}
	}
	return out, nil
}

// remove deletes a cache entry. It renames the directory first, so that a partly deleted entry is
// never mistaken for a complete one.
func (c *Store) remove(path string, out PrunedOutput) error {
	if out.Left {
		return os.RemoveAll(path)
	}
	gone := filepath.Join(c.Dir, "tmp", "pruned-"+out.Name)
	if err := os.Rename(path, gone); err != nil {
		return err
	}
	if err := os.Remove(c.Brought(out.Name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.RemoveAll(gone)
}

// diskUsage adds up the disk space freed by removing cache entries. Entries share files through
// hard links, so a file counts only when its last link is removed.
type diskUsage struct {
	names map[uint64]uint64 // links seen, by inode
	gone  map[uint64]uint64 // links already removed, by inode
	freed int64
}

// add records the files at or under path and returns their total size.
func (d *diskUsage) add(path string) (bytes int64, err error) {
	err = filepath.WalkDir(path, func(_ string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		bytes += info.Size()
		file, names, ok := host.Names(info)
		if !ok {
			d.freed += info.Size()
			return nil
		}
		d.names[file]++
		if d.names[file] == names+d.gone[file] {
			d.freed += info.Size()
		}
		return nil
	})
	return bytes, err
}

// SizeOf returns the total size of the files under dir.
func SizeOf(dir string) (bytes int64, err error) {
	return (&diskUsage{names: map[uint64]uint64{}}).add(dir)
}
