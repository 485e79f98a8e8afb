package create

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/cri"
	"github.com/kluster-project/kluster/internal/load/imagestream"
	"github.com/kluster-project/kluster/internal/snapshot/imagevolume"
	"github.com/kluster-project/kluster/internal/snapshot/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

// A snapshot's container images are unpacked once, into a volume. The volume has the same layout as
// the store of preloaded images in a node image. Every cluster restored from the snapshot mounts
// the volume read-only, so its nodes have the images at boot.

//go:embed restore_images.sh
var unpackScript string

func (c *creation) restoresImages() bool { return c.restores() && len(c.opt.From.Content.Images) > 0 }

// nameUnpacked names the volumes into which the snapshot's container images will be unpacked. There
// is one volume per combination of node image and container runtime.
func (c *creation) nameUnpacked(ctx context.Context) ([]cluster.Unpacked, error) {
	if !c.restoresImages() {
		return nil, nil
	}
	id, keptFor := c.opt.From.Content.ImagesID(), imagevolume.NotStored
	if c.opt.From.Stored {
		keptFor = id
	}
	var all []cluster.Unpacked
	for _, n := range c.Cfg.Nodes {
		ref := c.Image[n.Name]
		if slices.ContainsFunc(all, func(u cluster.Unpacked) bool { return u.Image == ref && u.Runtime == n.Runtime }) {
			continue
		}
		img, err := c.Provider.Image(ctx, ref)
		if err != nil {
			return nil, err
		}
		name := "kluster-images-" + digest.FromString(id + keptFor + img.ID + n.Runtime).Encoded()[:24]
		all = append(all, cluster.Unpacked{Image: ref, Runtime: n.Runtime, Volume: provider.Volume{Name: name, Labels: map[string]string{imagevolume.UnpackedLabel: keptFor}}})
	}
	return all, nil
}

func (c *creation) unpackImages(ctx context.Context, step status.Step) error {
	for _, u := range c.Facts.Unpacked {
		if err := c.unpack(ctx, u, step); err != nil {
			c.restored.partial = u.Volume.Name
			return err
		}
	}
	return nil
}

func (c *creation) unpack(ctx context.Context, u cluster.Unpacked, step status.Step) error {
	runtime, err := cri.Get(u.Runtime)
	if err != nil {
		return err
	}
	helper, err := nodeimages.NewHelper(ctx, c.Env, provider.NodeSpec{
		Image: u.Image, System: true, LayerMounts: c.Layers[u.Image], Volumes: append([]string{"/images"}, runtime.Volumes[1:]...),
		Shared: []provider.SharedVolume{{Volume: u.Volume, Path: runtime.StateDir}},
	})
	if err != nil {
		return err
	}
	c.restored.helpers = append(c.restored.helpers, helper)
	if err := c.Provider.Stat(ctx, helper.ID, path.Join(runtime.StateDir, nodespec.SnapshotStoreMark)); !errors.Is(err, provider.ErrNotFound) {
		return err
	}
	all, err := savedImages(ctx, c.opt.From, runtime, step)
	if err != nil || len(all) == 0 {
		return err
	}
	if err := c.Provider.StartNode(ctx, helper.ID); err != nil {
		return err
	}
	return snapshotfmt.Pipe(func(w io.Writer) error { return writeLayout(ctx, w, c.opt.From, all, step) }, func(r io.Reader) error {
		args := []string{runtime.Name, runtime.Store.Fill, nodespec.SnapshotStoreMark}
		return innode.Script(ctx, c.Provider, helper.ID, unpackScript, provider.Command{Args: args, Dir: runtime.StateDir, Stdin: r, Bulk: true})
	})
}

// savedImages returns a snapshot's images. It omits image names that the runtime cannot import.
func savedImages(ctx context.Context, from *snapshotfmt.Snapshot, runtime cri.Runtime, step status.Step) (all []*imagestream.Image, err error) {
	for _, saved := range from.Content.Images {
		img := &imagestream.Image{Names: saved.Tags}
		if runtime.TakesDigestNames {
			img.Names = slices.Concat(saved.Tags, saved.Digests)
		}
		if len(img.Names) == 0 {
			step.Note("image %s has no tag, so %s must pull it again", strings.Join(saved.Digests, ", "), runtime.Name)
			continue
		}
		if img.Config, err = from.Read(ctx, saved.Config); err != nil {
			return nil, err
		}
		img.ID, _, _ = v1.SHA256(bytes.NewReader(img.Config)) // reading from memory never fails
		for _, l := range saved.Layers {
			img.Layers = append(img.Layers, imagestream.Layer{DiffID: l.DiffID, Digest: l.Digest, Size: l.Size, Media: types.DockerLayer})
		}
		all = append(all, img)
	}
	return all, nil
}

func writeLayout(ctx context.Context, w io.Writer, from *snapshotfmt.Snapshot, all []*imagestream.Image, step status.Step) error {
	stream, left := imagestream.NewStream(w, all), imagestream.Held{}.Missing(all)
	for i, img := range all {
		step.Progress(int64(i), int64(len(all)))
		for _, l := range img.Layers {
			if !left[l.Digest] {
				continue
			}
			delete(left, l.Digest)
			to, err := stream.Layer(l)
			if err == nil {
				err = from.Copy(ctx, snapshotfmt.Blob{Digest: l.Digest, Size: l.Size}, to)
			}
			if err != nil {
				return err
			}
		}
	}
	step.Detail("unpacking (once per snapshot)")
	return stream.Close(all)
}

// releaseImages removes the volumes that hold the snapshot's container images, unless they are in
// use. Call it during rollback, after removing the nodes.
func (c *creation) releaseImages(ctx context.Context) error {
	err := imagevolume.Release(ctx, c.Provider, c.Facts)
	if name := c.restored.partial; name != "" {
		err = errors.Join(err, c.Provider.Abilities().Volumes.RemoveUnused(ctx, name))
	}
	return err
}
