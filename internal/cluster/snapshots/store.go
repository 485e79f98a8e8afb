package snapshots

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/snapshot"
	"github.com/kluster-project/kluster/provider"
)

//go:embed store.sh
var storeScript string

const storeFolder = "/snapshots"

var storeVolume = provider.Volume{Name: "kluster-snapshots", Labels: map[string]string{cluster.SnapshotsLabel: "1"}}

// store is the engine's volume of snapshots, reached by a helper.
type store struct {
	m      *Manager
	helper *images.Helper // nil where the engine has no such volume
	held   []snapshot.Content
}

// findStore opens the store, and makes none.
func (m *Manager) findStore(ctx context.Context) (*store, error) {
	if there, err := m.StoresSnapshots(ctx); !there {
		return &store{m: m}, err
	}
	held, err := m.ImageStore().Images(ctx, provider.Selector{nodespec.LabelManifest: ""})
	if err != nil {
		return nil, err
	}
	if len(held) > 0 {
		return m.openStore(ctx, held[0].ID)
	}
	step := m.Reporter.Step("node image", 0)
	image, err := images.New(m.Manager).FindImage(ctx, images.Options{}, "", step)
	if step.End(err); err != nil {
		return nil, err
	}
	return m.openStore(ctx, image)
}

// openStore opens or makes the store; any node image does for its helper.
func (m *Manager) openStore(ctx context.Context, image string) (*store, error) {
	if err := provider.Lacks(m.Provider.Abilities().Volumes); err != nil {
		return nil, err
	}
	// Not interrupted: only an open store can tell whether its volume may go again.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTime)
	defer cancel()
	helper, err := images.New(m.Manager).NewHelper(ctx, provider.NodeSpec{
		Image: image, Confined: true, Shared: []provider.SharedVolume{{Volume: storeVolume, Path: storeFolder}},
	})
	if err != nil {
		return nil, err
	}
	s := &store{m: m, helper: helper}
	if err = m.Provider.StartNode(ctx, helper.ID); err == nil {
		err = s.update(ctx, "list")
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *store) run(ctx context.Context, in io.Reader, out io.Writer, args ...string) error {
	return s.m.RunScript(ctx, s.helper.ID, storeScript, provider.Command{Args: args, Dir: storeFolder, Stdin: in, Bulk: in != nil, Stdout: out})
}

// update runs a command that prints what the store holds.
func (s *store) update(ctx context.Context, args ...string) error {
	var out bytes.Buffer
	if err := s.run(ctx, nil, &out, args...); err != nil {
		return fmt.Errorf("volume %s: %w", storeVolume.Name, err)
	}
	s.held = nil
	for line := range bytes.Lines(out.Bytes()) {
		var c snapshot.Content
		_ = json.Unmarshal(line, &c) // one of a later format can still be listed and deleted
		s.held = append(s.held, c)
	}
	slices.SortFunc(s.held, func(a, b snapshot.Content) int { return strings.Compare(a.Name, b.Name) })
	return nil
}

func (s *store) find(name string) (snapshot.Content, error) {
	var names []string
	for _, c := range s.held {
		if c.Name == name {
			return c, nil
		}
		names = append(names, c.Name)
	}
	hint := "kluster snapshot save makes one"
	if len(names) > 0 {
		hint = "there is: " + strings.Join(names, ", ")
	}
	return snapshot.Content{}, failure.With(ErrNotStored, failure.Hint("%s", hint), failure.Hint("a file of that name is written ./%s", name))
}

// ErrNotStored is a name that no snapshot in the engine has.
var ErrNotStored = failure.New("the engine has none of that name", failure.Exit(failure.CodeUsage))

// put stores a snapshot, and gives the size of the layers that no other had.
func (s *store) put(ctx context.Context, saved *snapshot.Snapshot) (added int64, err error) {
	have := sets.New[snapshot.Blob]()
	for _, c := range s.held {
		have.Insert(c.Blobs()...)
	}
	lacking := slices.DeleteFunc(saved.Content.Blobs(), have.Has)
	return snapshot.Bytes(lacking), snapshot.Pipe(
		func(w io.Writer) error { return saved.WriteArchive(ctx, w, lacking) },
		func(r io.Reader) error {
			return s.run(ctx, r, nil, "put", saved.Content.Name, digest.FromBytes(encode.JSON(saved.Content)).Encoded())
		})
}

// remove removes snapshots and all that no other needs, and closes the store. The volume goes with
// the last snapshot, unless another command has it open.
func (s *store) remove(ctx context.Context, names ...string) error {
	users, err := s.m.Provider.Nodes(ctx, provider.Selector{cluster.BuildLabel: ""})
	if err := errors.Join(err, s.update(ctx, append([]string{"remove"}, names...)...), s.Close()); err != nil {
		return err
	}
	if len(s.held) == 0 && len(users) == 1 {
		err = s.m.Provider.Abilities().Volumes.RemoveUnused(ctx, storeVolume.Name)
	}
	return errors.Join(err, s.m.RemoveUnpacked(ctx, func(id string) bool {
		return slices.ContainsFunc(s.held, func(c snapshot.Content) bool { return c.ImagesID() == id })
	}))
}

// Copy implements snapshot.Source.
func (s *store) Copy(ctx context.Context, b snapshot.Blob, w io.Writer) error {
	return s.run(ctx, nil, w, "read", b.Digest.Hex)
}

// Close implements snapshot.Source.
func (s *store) Close() error {
	if s.helper == nil {
		return nil
	}
	return s.helper.Remove()
}

// SweepHelpers removes the throw-away machines of killed commands, and what a killed save left in the store.
func (m *Manager) SweepHelpers(ctx context.Context) error {
	builds := images.New(m.Manager)
	dead, err := builds.DeadBuilds(ctx)
	if err != nil || len(dead) == 0 {
		return err
	}
	i := slices.IndexFunc(dead, func(n provider.Node) bool { return strings.HasPrefix(n.Name, images.HelperPrefix) })
	if stored, err := m.StoresSnapshots(ctx); i < 0 || !stored {
		return errors.Join(err, builds.SweepBuilds(ctx))
	}
	s, err := m.openStore(ctx, dead[i].Image) // which sweeps
	if err != nil {
		return err
	}
	return s.remove(ctx)
}
