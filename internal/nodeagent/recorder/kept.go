package recorder

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/spec/history"
)

// overhead is the disk space that a kept log takes besides its content, with its directories.
const overhead = 16 << 10

// keep copies the end of a log into the history.
func (s *Store) keep(log *os.File, name string) error {
	info, err := log.Stat()
	if err != nil {
		return err
	}
	// The kubelet deletes the logs of a test's pods up to a minute after the reset.
	if info.Size() == 0 || info.ModTime().Before(s.lastReset()) {
		return nil
	}
	size := min(info.Size(), s.limits.ContainerLogs-overhead)
	if size < info.Size() {
		s.add(history.Entry{Dropped: filepath.Dir(name)})
	}
	partial := filepath.Join(s.dir, "partial")
	defer os.Remove(partial)
	if err := writeFile(partial, io.NewSectionReader(log, info.Size()-size, size), info.ModTime()); err != nil {
		return err
	}
	kept := filepath.Join(s.dir, history.LogsDir, name)
	if err := os.MkdirAll(filepath.Dir(kept), 0o700); err != nil {
		return err
	}
	return os.Rename(partial, kept)
}

func writeFile(name string, content io.Reader, modified time.Time) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Close(), os.Chtimes(name, modified, modified))
}

type keptLog struct {
	path     string
	size     int64
	modified time.Time
}

// pruneLogs drops the oldest logs of each container that exceeds its limit, and then the oldest of all.
// In this order, one noisy container cannot push out the logs of the others.
func (s *Store) pruneLogs() {
	root := filepath.Join(s.dir, history.LogsDir)
	var total int64
	perContainer := map[string]int64{}
	for _, log := range newestFirst(root) {
		dir := filepath.Dir(log.path)
		perContainer[dir] += log.size
		if perContainer[dir] <= s.limits.ContainerLogs {
			total += log.size
		}
		if perContainer[dir] <= s.limits.ContainerLogs && total <= s.limits.Logs {
			continue
		}
		// Removing a directory fails unless it is empty.
		os.Remove(log.path)
		os.Remove(dir)
		os.Remove(filepath.Dir(dir))
		s.add(history.Entry{Dropped: strings.TrimPrefix(dir, root+"/")})
	}
}

func newestFirst(root string) []keptLog {
	var logs []keptLog
	_ = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return nil //nolint:nilerr // a reset has deleted it
		}
		if info, err := entry.Info(); err == nil {
			logs = append(logs, keptLog{path: path, size: info.Size() + overhead, modified: info.ModTime()})
		}
		return nil
	})
	slices.SortStableFunc(logs, func(a, b keptLog) int { return b.modified.Compare(a.modified) })
	return logs
}
