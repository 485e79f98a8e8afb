package inject

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/gofrs/flock"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

const dir = faultspec.StateDir

func (m *Machine) path(p string) string { return filepath.Join("/", m.Root, p) }

func (m *Machine) file(id string) string { return m.path(filepath.Join(dir, id+".json")) }

// locked calls f while holding the lock that serializes starting and undoing faults.
func (m *Machine) locked(f func() error) error {
	if err := os.MkdirAll(m.path(dir), 0o700); err != nil {
		return fmt.Errorf("creating the fault directory: %w", err)
	}
	lock := flock.New(m.path(dir + "/lock"))
	if err := lock.Lock(); err != nil {
		return fmt.Errorf("locking the fault directory: %w", err)
	}
	defer lock.Close()
	return f()
}

// record writes a fault's state file. It is called before the fault is injected.
func (m *Machine) record(o faultspec.Order) error {
	if err := files.Write(m.file(o.ID), encode.JSON(o), 0o600); err != nil {
		return fmt.Errorf("recording fault %s: %w", o.ID, err)
	}
	return nil
}

func (m *Machine) read(id string) (o faultspec.Order, found bool, err error) {
	err = files.ReadJSON(m.file(id), &o)
	if errors.Is(err, os.ErrNotExist) {
		return o, false, nil
	}
	if err != nil {
		return o, false, fmt.Errorf("reading the state file for fault %s: %w", id, err)
	}
	return o, true, nil
}

func (m *Machine) removeRecord(id string) error { return files.Remove(m.file(id)) }

// List returns the node's active faults.
func (m *Machine) List() ([]faultspec.Order, error) {
	entries, err := os.ReadDir(m.path(dir))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("listing active faults: %w", err)
	}
	var all []faultspec.Order
	for _, e := range entries {
		id, ok := strings.CutSuffix(e.Name(), ".json")
		if !ok {
			continue
		}
		o, found, err := m.read(id)
		if err != nil {
			return nil, err
		}
		if found {
			all = append(all, o)
		}
	}
	return all, nil
}
