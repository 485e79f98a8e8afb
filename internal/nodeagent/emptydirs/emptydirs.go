// Package emptydirs records whether only init containers have written an emptyDir volume.
//
// The kernel sets a file's change time at every write, and no process can set it back. A volume is "used" once
// anything in it has changed outside the runs of its init containers. Those run again over the same files after
// a reboot or a runtime swap, so Preserve must come first.
//
// # Stored format
//
// The record consists of empty files beside the kubelet's own "ready" mark of the volume, and is deleted with
// it. "kluster-used" marks a used volume. "kluster-init-TIME" says that init containers have ended at TIME, in
// nanoseconds since 1970.
package emptydirs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

const (
	usedMark   = "kluster-used"
	initPrefix = "kluster-init-"
)

// Volume is the directory of an emptyDir volume.
type Volume string

// StateDir returns the directory in which the kubelet keeps its state of the volume.
func (v Volume) StateDir() string {
	const volumes, plugins = "/volumes/kubernetes.io~", "/plugins/kubernetes.io~"
	return strings.Replace(string(v), volumes, plugins, 1)
}

// NoteInit records a run of the init containers, from the creation of their sandbox to the exit of the last one.
func (v Volume) NoteInit(started, ended time.Time) error {
	last := v.lastInit()
	if !ended.After(last) {
		return nil
	}

	// The kubelet creates directories before the sandbox, so only files count.
	isFromBefore := func(entry fs.DirEntry, changed time.Time) bool {
		return !entry.IsDir() && changed.After(last) && changed.Before(started)
	}
	if v.contains(isFromBefore) {
		return v.MarkUsed()
	}
	return v.mark(initPrefix + strconv.FormatInt(ended.UnixNano(), 10))
}

// IsInitOnly reports whether the record proves that nothing but init containers has written the volume.
func (v Volume) IsInitOnly() bool {
	last := v.lastInit()
	if last.IsZero() || files.Exists(filepath.Join(v.StateDir(), usedMark)) {
		return false
	}
	return !v.contains(func(_ fs.DirEntry, changed time.Time) bool { return changed.After(last) })
}

// MarkUsed records that the volume holds more than the output of init containers.
func (v Volume) MarkUsed() error { return v.mark(usedMark) }

// Preserve marks the used volumes of a node whose containers have stopped.
func Preserve(root string) error {
	dirs, _ := filepath.Glob(root + agentapi.EmptyDir("*", "*")) // the pattern is valid
	var errs []error
	for _, dir := range dirs {
		errs = append(errs, Volume(dir).preserve())
	}
	return errors.Join(errs...)
}

func (v Volume) preserve() error {
	if entries, err := os.ReadDir(string(v)); err == nil && len(entries) == 0 { // a reboot empties a volume in memory
		return files.Remove(filepath.Join(v.StateDir(), usedMark))
	}
	if v.lastInit().IsZero() || v.IsInitOnly() {
		return nil
	}
	return v.MarkUsed()
}

// mark does nothing if the kubelet has deleted the volume.
func (v Volume) mark(name string) error {
	err := os.WriteFile(filepath.Join(v.StateDir(), name), nil, 0o600)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// lastInit returns the zero time if no run is recorded.
func (v Volume) lastInit() time.Time {
	var last time.Time
	entries, _ := os.ReadDir(v.StateDir()) // the volume may be gone
	for _, entry := range entries {
		nanoseconds, err := strconv.ParseInt(strings.TrimPrefix(entry.Name(), initPrefix), 10, 64)
		if ended := time.Unix(0, nanoseconds); err == nil && ended.After(last) {
			last = ended
		}
	}
	return last
}

// contains reports whether an entry matches. One that vanishes meanwhile does, because something is writing.
func (v Volume) contains(match func(entry fs.DirEntry, changed time.Time) bool) bool {
	found := false
	_ = filepath.WalkDir(string(v), func(file string, entry fs.DirEntry, err error) error {
		var stat unix.Stat_t
		found = err != nil || unix.Lstat(file, &stat) != nil || match(entry, time.Unix(stat.Ctim.Unix()))
		if found {
			return fs.SkipAll
		}
		return nil
	})
	return found
}
