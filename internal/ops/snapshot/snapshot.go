// Package snapshot saves, lists, opens and deletes cluster snapshots. To restore one, see package
// create.
package snapshot

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

// Info describes a snapshot.
type Info struct {
	snapshotfmt.Content
	// Bytes is the total size of the layers. AddedBytes, which only [Save] sets, is the size of the
	// layers that were new to the destination.
	Bytes      int64 `json:"bytes"`
	AddedBytes int64 `json:"addedBytes,omitempty"`
}

// Describe returns the Info for a snapshot's content.
func Describe(c snapshotfmt.Content) Info {
	c.Nodes = slices.Clone(c.Nodes)
	for i := range c.Nodes {
		c.Nodes[i].Addresses = c.Nodes[i].Addrs
	}
	return Info{Content: c, Bytes: snapshotfmt.Bytes(c.Blobs())}
}

// List returns the snapshots stored in the container engine, sorted by name.
func List(ctx context.Context, env *cluster.Env) ([]Info, error) {
	s, err := findStore(ctx, env)
	if err != nil {
		return nil, err
	}
	return xslices.Map(s.snapshots, Describe), s.Close()
}

// Delete deletes snapshots from the container engine. If any name is unknown, nothing is deleted.
// Restored clusters keep running.
func Delete(ctx context.Context, env *cluster.Env, names []string) error {
	s, err := findStore(ctx, env)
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

// Open opens the snapshot ref, which is a NAME, FILE or REGISTRY/REPOSITORY:TAG. The caller must
// close it.
func Open(ctx context.Context, env *cluster.Env, ref string, keys snapshotfmt.Keys) (s *snapshotfmt.Snapshot, err error) {
	switch snapshotfmt.PlaceOf(ref) {
	case snapshotfmt.InEngine:
		s, err = openStored(ctx, env, ref)
	case snapshotfmt.InFile:
		s, err = snapshotfmt.OpenFile(ctx, ref, keys)
	case snapshotfmt.InRegistry:
		var r snapshotfmt.Repository
		if r, err = openRepository(ctx, env, ref); err == nil {
			s, err = r.Open(ctx)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("snapshot %s: %w", ref, err)
	}
	return s, nil
}

func openStored(ctx context.Context, env *cluster.Env, name string) (*snapshotfmt.Snapshot, error) {
	from, err := findStore(ctx, env)
	if err != nil {
		return nil, err
	}
	c, err := from.find(name)
	if err != nil {
		return nil, errors.Join(err, from.Close())
	}
	s, err := snapshotfmt.Open(ctx, c, from)
	if err != nil {
		return nil, errors.Join(err, from.Close())
	}
	s.Stored = true
	return s, nil
}

func openRepository(ctx context.Context, env *cluster.Env, ref string) (r snapshotfmt.Repository, err error) {
	r.Ref, r.Options, err = provider.Registry{Here: ref}.Open(ctx, env.Provider.Abilities().Credentials)
	return r, failure.With(err, failure.Exit(failure.CodeUsage))
}
