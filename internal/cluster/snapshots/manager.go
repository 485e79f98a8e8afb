// Package snapshots saves running clusters, and lists, opens and deletes what was saved. Package
// create restores them.
package snapshots

import (
	"context"
	"errors"
	"fmt"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/snapshot"
	"github.com/kluster-project/kluster/provider"
)

// Manager works on snapshots.
type Manager struct{ *cluster.Manager }

// New gives a Manager that works by way of m.
func New(m *cluster.Manager) *Manager { return &Manager{m} }

// Info describes a snapshot.
type Info struct {
	snapshot.Content
	// Bytes is the size of its layers. AddedBytes, after a save, is that of those which its place lacked.
	Bytes      int64 `json:"bytes"`
	AddedBytes int64 `json:"addedBytes,omitempty"`
}

// Describe adds the size.
func Describe(c snapshot.Content) Info { return Info{Content: c, Bytes: snapshot.Bytes(c.Blobs())} }

// Snapshots lists those in the engine, by name.
func (m *Manager) Snapshots(ctx context.Context) ([]Info, error) {
	s, err := m.findStore(ctx)
	if err != nil {
		return nil, err
	}
	var all []Info
	for _, c := range s.held {
		all = append(all, Describe(c))
	}
	return all, s.Close()
}

// DeleteSnapshots removes snapshots from the engine; none if a name is unknown. Their clusters go on.
func (m *Manager) DeleteSnapshots(ctx context.Context, names []string) error {
	s, err := m.findStore(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	for _, name := range names {
		if _, err := s.find(name); err != nil {
			return fmt.Errorf("snapshot %s: %w", name, err)
		}
	}
	if s.helper == nil {
		return nil
	}
	return s.remove(ctx, names...)
}

// OpenSnapshot opens NAME, FILE or REGISTRY/REPOSITORY:TAG. The caller closes it.
func (m *Manager) OpenSnapshot(ctx context.Context, ref string, keys snapshot.Keys) (s *snapshot.Snapshot, err error) {
	switch snapshot.PlaceOf(ref) {
	case snapshot.InEngine:
		s, err = m.openStored(ctx, ref)
	case snapshot.InFile:
		s, err = snapshot.OpenFile(ctx, ref, keys)
	case snapshot.InRegistry:
		var r snapshot.Repository
		if r, err = m.repository(ctx, ref); err == nil {
			s, err = r.Open(ctx)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("snapshot %s: %w", ref, err)
	}
	return s, nil
}

func (m *Manager) openStored(ctx context.Context, name string) (*snapshot.Snapshot, error) {
	from, err := m.findStore(ctx)
	if err != nil {
		return nil, err
	}
	c, err := from.find(name)
	if err != nil {
		return nil, errors.Join(err, from.Close())
	}
	s, err := snapshot.Open(ctx, c, from)
	if err != nil {
		return nil, errors.Join(err, from.Close())
	}
	s.Stored = true
	return s, nil
}

func (m *Manager) repository(ctx context.Context, ref string) (r snapshot.Repository, err error) {
	r.Ref, r.Options, err = provider.Registry{Here: ref}.Open(ctx, m.Provider.Abilities().Credentials)
	return r, failure.With(err, failure.Exit(failure.CodeUsage))
}
