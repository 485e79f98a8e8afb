package snapshot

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

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/imagevolume"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

//go:embed store.sh
var storeScript string

const storeDir = "/snapshots"

var storeVolume = provider.Volume{Name: "kluster-snapshots", Labels: map[string]string{imagevolume.SnapshotsLabel: "1"}}

// store is the container engine volume that holds snapshots. It is accessed through a helper
// container.
type store struct {
	env       *cluster.Env
	helper    *nodeimages.Helper // nil if the volume does not exist
	snapshots []snapshotfmt.Content
}

// findStore opens the store without creating its volume.
func findStore(ctx context.Context, env *cluster.Env) (*store, error) {
	if exists, err := imagevolume.StoresSnapshots(ctx, env.Provider); !exists {
		return &store{env: env}, err
	}
	images, err := env.ImageStore().Images(ctx, provider.Selector{nodespec.LabelManifest: ""})
	if err != nil {
		return nil, err
	}
	if len(images) > 0 {
		return openStore(ctx, env, images[0].ID)
	}
	step := env.Reporter.Step("Preparing the node image", 0)
	image, err := nodeimages.Find(ctx, env, nodeimages.Options{}, "", step)
	step.End(err)
	if err != nil {
		return nil, err
	}
	return openStore(ctx, env, image)
}

// openStore mounts the snapshot volume in a helper container, creating the volume if necessary. The
// image can be any node image.
func openStore(ctx context.Context, env *cluster.Env, image string) (*store, error) {
	if err := provider.Lacks(env.Provider.Abilities().Volumes); err != nil {
		return nil, err
	}
	// Start the helper container even if ctx is canceled. Cleanup needs it to check whether the
	// volume is empty and can be removed.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
	defer cancel()
	helper, err := nodeimages.NewHelper(ctx, env, provider.NodeSpec{
		Image: image, Confined: true, Shared: []provider.SharedVolume{{Volume: storeVolume, Path: storeDir}},
	})
	if err != nil {
		return nil, err
	}
	s := &store{env: env, helper: helper}
	if err = env.Provider.StartNode(ctx, helper.ID); err == nil {
		err = s.update(ctx, "list")
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *store) run(ctx context.Context, in io.Reader, out io.Writer, args ...string) error {
	return s.helper.Script(ctx, storeScript, provider.Command{Args: args, Dir: storeDir, Stdin: in, Bulk: in != nil, Stdout: out})
}

// update runs a store.sh command that prints the stored snapshots, and refreshes s.snapshots.
func (s *store) update(ctx context.Context, args ...string) error {
	var out bytes.Buffer
	if err := s.run(ctx, nil, &out, args...); err != nil {
		return fmt.Errorf("volume %s: %w", storeVolume.Name, err)
	}
	s.snapshots = nil
	for line := range bytes.Lines(out.Bytes()) {
		var c snapshotfmt.Content
		_ = json.Unmarshal(line, &c) // ignore errors, so that newer formats can be listed and deleted
		s.snapshots = append(s.snapshots, c)
	}
	slices.SortFunc(s.snapshots, func(a, b snapshotfmt.Content) int { return strings.Compare(a.Name, b.Name) })
	return nil
}

func (s *store) find(name string) (snapshotfmt.Content, error) {
	names := xslices.Map(s.snapshots, func(c snapshotfmt.Content) string { return c.Name })
	if i := slices.Index(names, name); i >= 0 {
		return s.snapshots[i], nil
	}
	hint := "create one with kluster snapshot save"
	if len(names) > 0 {
		hint = "available snapshots: " + strings.Join(names, ", ")
	}
	return snapshotfmt.Content{}, failure.With(ErrNotStored, failure.Hint("%s", hint), failure.Hint("to refer to a file, use ./%s", name))
}

// ErrNotStored indicates that the container engine has no snapshot with the given name.
var ErrNotStored = failure.New("not found", failure.Exit(failure.CodeUsage))

// put stores a snapshot and returns the size of the layers that were not already stored.
func (s *store) put(ctx context.Context, saved *snapshotfmt.Snapshot) (added int64, err error) {
	have := sets.New(xslices.FlatMap(s.snapshots, snapshotfmt.Content.Blobs)...)
	missing := slices.DeleteFunc(saved.Content.Blobs(), have.Has)
	return snapshotfmt.Bytes(missing), snapshotfmt.Pipe(
		func(w io.Writer) error { return saved.WriteArchive(ctx, w, missing) },
		func(r io.Reader) error {
			return s.run(ctx, r, nil, "put", saved.Content.Name, digest.FromBytes(encode.JSON(saved.Content)).Encoded())
		})
}

// remove deletes the named snapshots and any unreferenced layers, then closes the store. If no
// snapshots remain, it also removes the volume, unless another command has the store open.
func (s *store) remove(ctx context.Context, names ...string) error {
	users, err := s.env.Select(ctx, provider.Selector{clusterlock.BuildLabel: ""})
	if err := errors.Join(err, s.update(ctx, append([]string{"remove"}, names...)...), s.Close()); err != nil {
		return err
	}
	if len(s.snapshots) == 0 && len(users) == 1 {
		err = s.env.Provider.Abilities().Volumes.RemoveUnused(ctx, storeVolume.Name)
	}
	return errors.Join(err, imagevolume.RemoveUnused(ctx, s.env.Provider, func(id string) bool {
		return slices.ContainsFunc(s.snapshots, func(c snapshotfmt.Content) bool { return c.ImagesID() == id })
	}))
}

// Copy implements snapshotfmt.Source.
func (s *store) Copy(ctx context.Context, b snapshotfmt.Blob, w io.Writer) error {
	return s.run(ctx, nil, w, "read", b.Digest.Hex)
}

// Close implements snapshotfmt.Source.
func (s *store) Close() error {
	if s.helper == nil {
		return nil
	}
	return s.helper.Remove()
}

// SweepHelpers removes the temporary containers that killed commands left behind. It also removes
// any partial data that a killed save left in the store.
func SweepHelpers(ctx context.Context, env *cluster.Env) error {
	dead, err := nodeimages.DeadBuilds(ctx, env)
	if err != nil || len(dead) == 0 {
		return err
	}
	i := slices.IndexFunc(dead, func(n cluster.Node) bool { return strings.HasPrefix(n.Name, nodeimages.HelperPrefix) })
	if stored, err := imagevolume.StoresSnapshots(ctx, env.Provider); i < 0 || !stored {
		return errors.Join(err, nodeimages.SweepBuilds(ctx, env))
	}
	s, err := openStore(ctx, env, dead[i].Image) // also removes the dead helpers
	if err != nil {
		return err
	}
	return s.remove(ctx)
}
