// Package recorder writes a node's history (see package history). It only observes: no workload
// depends on it, or can tell that it runs.
package recorder

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/spec/history"
)

// Limits are the size limits of a history, in bytes.
type Limits struct{ Logs, ContainerLogs, Deleted, Journal, Secrets int64 }

// DefaultLimits are the limits of a node.
var DefaultLimits = Limits{
	Logs: history.MaxLogs, ContainerLogs: history.MaxContainerLogs, Deleted: history.MaxDeleted, Journal: history.MaxJournal,
	Secrets: history.MaxSecrets,
}

// Store is a history directory. It keeps no file open, because a reset may delete any of them.
type Store struct {
	dir    string
	limits Limits
	log    *slog.Logger

	mu sync.Mutex
}

// Open creates a history directory, or continues the one that exists.
func Open(dir string, limits Limits, log *slog.Logger) (*Store, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("creating the history directory: %w", err)
	}
	if err := os.WriteFile(filepath.Join(dir, history.RecordingFile), nil, 0o600); err != nil {
		return nil, fmt.Errorf("starting the history: %w", err)
	}
	return &Store{dir: dir, limits: limits, log: log}, nil
}

// add appends an entry to its file.
func (s *Store) add(e history.Entry) {
	name, limit := s.fileOf(e)
	dropped, err := s.write(filepath.Join(s.dir, name), limit/2, e)
	if err != nil {
		s.log.Warn("cannot write the node's history", "error", err)
	}
	if dropped {
		s.add(history.Entry{Dropped: name})
	}
}

func (s *Store) fileOf(e history.Entry) (name string, limit int64) {
	switch {
	case e.Deleted != nil:
		return history.DeletedFile, s.limits.Deleted
	case e.Secret != nil, e.Dropped == history.EarlierSecretsFile: // a redactor reads only this directory
		return history.EarlierSecretsFile, s.limits.Secrets
	default:
		return history.JournalFile, s.limits.Journal
	}
}

// write appends an entry to a file. If that would exceed the limit, the file first replaces its older
// half, and write reports whether such a half existed.
func (s *Store) write(file string, limit int64, e history.Entry) (dropped bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e.Time = history.SecondsOf(time.Now())
	line, err := json.Marshal(e)
	if err != nil {
		return false, err
	}
	line = append(line, '\n')
	if info, err := os.Stat(file); err == nil && info.Size()+int64(len(line)) > limit {
		_, err := os.Stat(file + history.Older)
		dropped = !errors.Is(err, fs.ErrNotExist)
		if err := os.Rename(file, file+history.Older); err != nil {
			return false, err
		}
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return dropped, err
	}
	_, err = f.Write(line)
	return dropped, errors.Join(err, f.Close())
}

// lastReset returns when a reset cleared the history, or the zero time.
func (s *Store) lastReset() time.Time {
	info, err := os.Stat(filepath.Join(s.dir, history.ResetFile))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}
