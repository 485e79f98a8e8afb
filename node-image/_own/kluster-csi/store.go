package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// store manages the volume and snapshot directories on a node's disk:
//
//	volumes/NAME/record.json    metadata
//	volumes/NAME/data           the files that pods see
//	snapshots/NAME/...          same layout
//
// Directories are created and deleted atomically, by renaming them from or into "tmp".
type store struct {
	dir, node string

	mu   sync.Mutex
	busy map[string]bool // IDs with an operation in progress
}

// kind is a top-level directory of the store.
type kind string

const (
	volumes   kind = "volumes"
	snapshots kind = "snapshots"
	staging   kind = "tmp"
)

const recordFile = "record.json"

// record is the metadata of a volume or snapshot.
type record struct {
	Bytes   int64     `json:"bytes"`            // requested size; for a snapshot, that of its volume
	Source  string    `json:"source,omitempty"` // ID of the source volume or snapshot
	Created time.Time `json:"created"`
}

// openStore opens the store in dir and removes any temporary files left by a previous run.
func openStore(dir, node string) (*store, error) {
	if err := os.RemoveAll(filepath.Join(dir, string(staging))); err != nil {
		return nil, err
	}
	for _, k := range []kind{volumes, snapshots, staging} {
		if err := os.MkdirAll(filepath.Join(dir, string(k)), 0o700); err != nil {
			return nil, err
		}
	}
	return &store{dir: dir, node: node, busy: map[string]bool{}}, nil
}

// fileName matches the names that provisioners give volumes and snapshots, such as "pvc-UID".
var fileName = regexp.MustCompile(`^[a-z0-9][-a-z0-9]{0,59}$`)

// idOf returns the ID for a volume or snapshot name. The ID starts with the node's name, so that it
// identifies where the data is stored.
func (s *store) idOf(name string) string {
	if !fileName.MatchString(name) {
		sum := sha256.Sum256([]byte(name))
		name = hex.EncodeToString(sum[:16])
	}
	return s.node + "/" + name
}

// dirOf returns the directory for an ID. A malformed ID yields codes.NotFound. Another node's ID
// yields codes.ResourceExhausted, which makes Kubernetes try other nodes.
func (s *store) dirOf(k kind, id string) (string, error) {
	node, name, ok := strings.Cut(id, "/")
	switch {
	case !ok || !fileName.MatchString(name):
		return "", notFound(k, id)
	case node != s.node:
		return "", status.Errorf(codes.ResourceExhausted, "%s is stored on node %s, not on %s", id, node, s.node)
	}
	return filepath.Join(s.dir, string(k), name), nil
}

func notFound(k kind, id string) error {
	return status.Errorf(codes.NotFound, "%s not found in %s", id, k)
}

// entry is an existing volume or snapshot.
type entry struct {
	record
	dir string
}

func (e entry) data() string { return filepath.Join(e.dir, "data") }

// find looks up a volume or snapshot by ID. It returns codes.NotFound if there is none, and
// codes.ResourceExhausted if the ID belongs to another node.
func (s *store) find(k kind, id string) (e entry, err error) {
	if e.dir, err = s.dirOf(k, id); err != nil {
		return e, err
	}
	text, err := os.ReadFile(filepath.Join(e.dir, recordFile))
	if errors.Is(err, os.ErrNotExist) {
		return e, notFound(k, id)
	}
	if err == nil {
		err = json.Unmarshal(text, &e.record)
	}
	return e, err
}

// lock locks an ID until release is called. It returns codes.Aborted if the ID is already locked.
func (s *store) lock(k kind, id string) (release func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := string(k) + "/" + id
	if s.busy[key] {
		return nil, status.Errorf(codes.Aborted, "an operation on %s is already in progress", id)
	}
	s.busy[key] = true
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.busy, key)
	}, nil
}

// create creates a volume or snapshot, as a copy of the "from" directory if one is given.
func (s *store) create(ctx context.Context, k kind, id string, r record, from string) error {
	dir, err := s.dirOf(k, id)
	if err != nil {
		return err
	}
	tmp, err := os.MkdirTemp(filepath.Join(s.dir, string(staging)), "")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	data := entry{dir: tmp}.data()
	if from != "" {
		err = copyDir(ctx, from, data)
	} else if err = os.Mkdir(data, 0o777); err == nil {
		err = os.Chmod(data, 0o777) // override the umask, so that any user in a pod can write
	}
	if err == nil {
		err = r.write(tmp)
	}
	if err == nil {
		err = os.Rename(tmp, dir)
	}
	return err
}

// copyDir copies a directory with all file attributes, using reflinks if the file system
// supports them.
func copyDir(ctx context.Context, from, to string) error {
	if out, err := exec.CommandContext(ctx, "cp", "--archive", "--reflink=auto", from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("copying %s: %w: %s", from, err, out)
	}
	return nil
}

// write atomically replaces the metadata file in dir.
func (r record) write(dir string) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	file := filepath.Join(dir, recordFile)
	if err := os.WriteFile(file+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

// remove deletes a volume or snapshot if it exists.
func (s *store) remove(k kind, id string) error {
	dir, err := s.dirOf(k, id)
	if status.Code(err) == codes.NotFound {
		return nil
	}
	if err != nil {
		return err
	}
	tmp, err := os.MkdirTemp(filepath.Join(s.dir, string(staging)), "")
	if err != nil {
		return err
	}
	if err := os.Rename(dir, filepath.Join(tmp, "gone")); err != nil && !errors.Is(err, os.ErrNotExist) {
		return errors.Join(err, os.Remove(tmp))
	}
	return os.RemoveAll(tmp)
}
