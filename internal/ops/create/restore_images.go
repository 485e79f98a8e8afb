package create

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/imagevolume"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/ops/load"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

// A snapshot's container images are unpacked once, into a volume. The volume has the same layout as
// the store of preloaded images in a node image. Every cluster restored from the snapshot mounts
// the volume read-only, so its nodes have the images at boot. Nodes that run as pods share no volumes,
// so the images are loaded into each of them before etcd starts.

//go:embed restore_images.sh
var unpackScript string

func hasImages(from *snapshotfmt.Snapshot) bool { return from != nil && len(from.Content.Images) > 0 }

func sharesVolumes(b *provision.Batch) bool {
	return provider.Lacks(b.Provider.Abilities().Volumes) == nil
}

func loadsImages(b *provision.Batch, from *snapshotfmt.Snapshot) bool {
	return hasImages(from) && !sharesVolumes(b)
}

// nameUnpacked names the volumes into which the snapshot's container images will be unpacked. There
// is one volume per combination of node image and container runtime.
func nameUnpacked(ctx context.Context, b *provision.Imaged, from *snapshotfmt.Snapshot) ([]cluster.Unpacked, error) {
	if !hasImages(from) || !sharesVolumes(b.Batch) {
		return nil, nil
	}
	id, keptFor := from.Content.ImagesID(), imagevolume.NotStored
	if from.Stored {
		keptFor = id
	}
	var all []cluster.Unpacked
	for _, n := range b.Cfg.Nodes {
		ref := b.Image[n.Name]
		if slices.ContainsFunc(all, func(u cluster.Unpacked) bool { return u.Image == ref && u.Runtime == n.Runtime }) {
			continue
		}
		img, err := b.Provider.Image(ctx, ref)
		if err != nil {
			return nil, err
		}
		name := "kluster-images-" + digest.FromString(id + keptFor + img.ID + n.Runtime).Encoded()[:24]
		all = append(all, cluster.Unpacked{Image: ref, Runtime: n.Runtime, Volume: provider.Volume{Name: name, Labels: map[string]string{imagevolume.UnpackedLabel: keptFor}}})
	}
	return all, nil
}

// unpacking is what is left to clean up after a snapshot's images were unpacked.
type unpacking struct {
	helpers []*nodeimages.Helper // protect the images from removal until the nodes mount them
	partial string               // a volume into which images were only partly unpacked
}

// unpackImages fills the volumes that nameUnpacked has named.
func (c *creation) unpackImages(background *steps.Group, b *provision.Placed) *steps.Task[unpacking] {
	from, volumes := c.opt.From, b.Facts.Unpacked
	c.undo.images = steps.Start(background, func(ctx context.Context) (unpacking, error) {
		var left unpacking
		if len(volumes) == 0 {
			return left, nil
		}
		err := c.do(ctx, "saved images", "Unpacking the snapshot's images", func(ctx context.Context, step status.Step) error {
			for _, u := range volumes {
				if err := unpack(ctx, b.Imaged, from, u, &left, step); err != nil {
					left.partial = u.Volume.Name
					return err
				}
			}
			return nil
		})
		return left, err
	})
	return c.undo.images
}

func unpack(ctx context.Context, b *provision.Imaged, from *snapshotfmt.Snapshot, u cluster.Unpacked, left *unpacking, step status.Step) error {
	runtime, err := cri.Get(u.Runtime)
	if err != nil {
		return err
	}
	helper, err := nodeimages.NewHelper(ctx, b.Env, provider.NodeSpec{
		Image: u.Image, System: true, LayerMounts: b.Layers[u.Image], Volumes: append([]string{"/images"}, runtime.Volumes[1:]...),
		Shared: []provider.SharedVolume{{Volume: u.Volume, Path: runtime.StateDir}},
	})
	if err != nil {
		return err
	}
	left.helpers = append(left.helpers, helper)
	if err := b.Provider.Stat(ctx, helper.ID, path.Join(runtime.StateDir, nodespec.SnapshotStoreMark)); !errors.Is(err, provider.ErrNotFound) {
		return err
	}
	all, err := savedImages(ctx, from, runtime, step)
	if err != nil || len(all) == 0 {
		return err
	}
	if err := b.Provider.StartNode(ctx, helper.ID); err != nil {
		return err
	}
	return snapshotfmt.Pipe(func(w io.Writer) error { return writeLayout(ctx, w, from, all, step) }, func(r io.Reader) error {
		args := []string{runtime.Name, runtime.Store.Fill, nodespec.SnapshotStoreMark}
		return helper.Script(ctx, unpackScript, provider.Command{Args: args, Dir: runtime.StateDir, Stdin: r, Bulk: true})
	})
}

// savedImages returns a snapshot's images. It omits image names that the runtime cannot import.
func savedImages(ctx context.Context, from *snapshotfmt.Snapshot, runtime cri.Runtime, step status.Step) (all []*imagestream.Image, err error) {
	for _, saved := range from.Content.Images {
		img := &imagestream.Image{Names: saved.Tags}
		if runtime.AcceptsDigestNames {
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

// loadImages loads the snapshot's images into the nodes, which must have booted.
func loadImages(ctx context.Context, b *provision.Imaged, from *snapshotfmt.Snapshot, step status.Step) error {
	nodes := map[string][]cluster.Node{}
	for _, n := range b.Cfg.Nodes {
		nodes[n.Runtime] = append(nodes[n.Runtime], b.Nodes[n.Name])
	}
	for _, targets := range nodes {
		runtime := b.Runs[targets[0].Name].Runtime
		all, err := savedImages(ctx, from, runtime, step)
		if err != nil {
			return err
		}
		if len(all) == 0 {
			continue
		}
		if err := load.SendCopies(ctx, b.Env, targets, runtime, savedSource{from, all}, step); err != nil {
			return err
		}
	}
	return nil
}

// recordLoaded tells the nodes which of a snapshot's images kluster had loaded.
func recordLoaded(ctx context.Context, b *provision.Batch, from *snapshotfmt.Snapshot) error {
	if from == nil {
		return nil
	}
	nodes := xslices.Map(b.Cfg.Nodes, func(n clusterconfig.Node) cluster.Node { return b.Nodes[n.Name] })
	return load.RecordLoaded(ctx, nodes, from.Content.Loaded)
}

// savedSource is an imagestream.Source for a snapshot's images.
type savedSource struct {
	from *snapshotfmt.Snapshot
	all  []*imagestream.Image
}

func (s savedSource) Images() []*imagestream.Image { return s.all }

func (s savedSource) Read(ctx context.Context, wanted map[v1.Hash]bool, put func(imagestream.Layer, io.Reader) error) error {
	left := maps.Clone(wanted)
	for _, l := range xslices.FlatMap(s.all, func(img *imagestream.Image) []imagestream.Layer { return img.Layers }) {
		if !left[l.Digest] {
			continue
		}
		delete(left, l.Digest)
		err := snapshotfmt.Pipe(
			func(w io.Writer) error { return s.from.Copy(ctx, snapshotfmt.Blob{Digest: l.Digest, Size: l.Size}, w) },
			func(r io.Reader) error { return put(l, r) })
		if err != nil {
			return err
		}
	}
	return nil
}
