package build

import (
	"archive/tar"
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// clusterImage is a container image to preload.
type clusterImage struct {
	spec   nodeimage.ContainerImage
	image  v1.Image
	layers []*fileLayer
	record nodespec.ImageRecord
}

// clusterImages returns all of the build's container images, building those that were not pulled.
func (b *builder) clusterImages(ctx context.Context, p *parts) ([]clusterImage, error) {
	var out []clusterImage
	for _, spec := range b.r.Images {
		if spec.Upstream != "" {
			out = append(out, p.pulled[spec.Ref])
			continue
		}
		img := clusterImage{spec: spec}
		if spec.From != "" {
			i := slices.IndexFunc(out, func(o clusterImage) bool { return o.spec.Ref == spec.From })
			if i < 0 {
				return nil, fmt.Errorf("image %s: base image %s must be listed before it", spec.Ref, spec.From)
			}
			img = out[i].derived(spec)
		}
		if err := b.clusterImage(ctx, p, &img); err != nil {
			return nil, fmt.Errorf("image %s: %w", spec.Ref, err)
		}
		out = append(out, img)
	}
	return out, nil
}

// derived returns a new image for spec that inherits c's layers and configuration.
func (c *clusterImage) derived(spec nodeimage.ContainerImage) clusterImage {
	spec.User = cmp.Or(spec.User, c.spec.User)
	if len(spec.Entrypoint) == 0 {
		spec.Entrypoint = c.spec.Entrypoint
	}
	if len(spec.Cmd) == 0 {
		spec.Cmd = c.spec.Cmd
	}
	return clusterImage{spec: spec, layers: slices.Clone(c.layers)}
}

// clusterImage builds a container image from out.spec, appending its layers to out.layers.
func (b *builder) clusterImage(ctx context.Context, p *parts, out *clusterImage) error {
	spec := out.spec
	if spec.OnRoot() {
		out.layers = append(out.layers, p.roots[spec.Root].layer)
	}
	if !spec.Bare() || len(out.layers) == 0 {
		own, err := b.imageLayer(ctx, p, spec)
		if err != nil {
			return err
		}
		out.layers = append(out.layers, own)
	}
	base, err := plainImage(out.layers...)
	if err != nil {
		return err
	}
	out.image, err = mutate.ConfigFile(base, &v1.ConfigFile{
		Architecture: b.r.Arch, OS: "linux", RootFS: rootFS(out.layers),
		Config: v1.Config{
			Env: []string{"PATH=" + nodePath}, User: spec.User, Entrypoint: spec.Entrypoint, Cmd: spec.Cmd, WorkingDir: "/",
			Labels: spec.Labels,
		},
	})
	if err != nil {
		return err
	}
	return out.fillRecord()
}

func (c *clusterImage) fillRecord() error {
	digest, err := c.image.Digest()
	c.record.Ref, c.record.Digest = c.spec.Ref, digest.String()
	for _, l := range c.layers {
		c.record.Size += l.meta.Size
	}
	return err
}

func rootFS(layers []*fileLayer) v1.RootFS {
	fs := v1.RootFS{Type: "layers"}
	for _, l := range layers {
		fs.DiffIDs = append(fs.DiffIDs, l.meta.DiffID)
	}
	return fs
}

// imageFile is a file in a container image, with its source.
type imageFile struct {
	Path, Digest string
	Mode         int64

	from string // host file to copy, unless text is set
	text string
}

func (b *builder) imageLayer(ctx context.Context, p *parts, spec nodeimage.ContainerImage) (*fileLayer, error) {
	inputs := struct {
		Spec  nodeimage.ContainerImage
		Files []imageFile
		Skel  map[string]string
	}{Spec: spec.Content(), Skel: skeleton}
	for _, f := range spec.Files {
		file, err := b.imageFile(ctx, p, f)
		if err != nil {
			return nil, err
		}
		inputs.Files = append(inputs.Files, file)
	}
	if spec.Root != "" {
		inputs.Spec.Root = p.roots[spec.Root].layer.meta.DiffID.String()
	}
	inputs.Spec.Extract = slices.Clone(spec.Extract)
	for i, e := range spec.Extract {
		if e.Root != "" {
			inputs.Spec.Extract[i].Root = p.roots[e.Root].layer.meta.DiffID.String()
		}
	}
	return b.layer(ctx, "image-"+spec.LayerName(), inputs, func(w *layerWriter) { fillImage(w, p, spec, inputs.Files) })
}

func (b *builder) imageFile(ctx context.Context, p *parts, f nodeimage.ImageFile) (imageFile, error) {
	if f.Text != "" {
		return imageFile{Path: f.Path, Digest: nodeimage.DigestOf([]byte(f.Text)), Mode: cmp.Or(f.Mode, 0o644), text: f.Text}, nil
	}
	if f.Component != "" {
		from, digest, err := b.binary(ctx, p, f.Component)
		return imageFile{Path: f.Path, Digest: digest, Mode: cmp.Or(f.Mode, 0o755), from: from}, err
	}
	g := b.r.Graph(f.Graph)
	if g == nil {
		return imageFile{}, fmt.Errorf("unknown module graph %q", f.Graph)
	}
	dir, err := b.moduleFiles(ctx, g, "", f.File)
	if err != nil {
		return imageFile{}, err
	}
	from := filepath.Join(dir, path.Base(f.File))
	digest, err := nodeimage.DigestFile(from)
	return imageFile{Path: f.Path, Digest: digest, Mode: cmp.Or(f.Mode, 0o644), from: from}, err
}

// skeleton holds the minimal system files of an image without a base distribution.
var skeleton = map[string]string{
	"etc/passwd":        "root:x:0:0:root:/root:/sbin/nologin\nnobody:x:65534:65534:nobody:/nonexistent:/sbin/nologin\nnonroot:x:65532:65532:nonroot:/home/nonroot:/sbin/nologin\n",
	"etc/group":         "root:x:0:\nnobody:x:65534:\nnonroot:x:65532:\n",
	"etc/nsswitch.conf": "hosts: files dns\n",
}

func fillImage(w *layerWriter, p *parts, spec nodeimage.ContainerImage, files []imageFile) {
	if spec.From == "" && !spec.OnRoot() {
		w.dir("tmp", 0o1777)
		for _, name := range slices.Sorted(maps.Keys(skeleton)) {
			w.text(name, 0o644, skeleton[name])
		}
	}
	for _, d := range spec.Dirs {
		w.dir(d, 0o755)
	}
	for _, x := range spec.Extract {
		w.member(x.Path, p.roots[cmp.Or(x.Root, spec.Root)].layer.path, x.From)
	}
	for i, f := range files {
		switch {
		case f.text != "":
			w.text(f.Path, f.Mode, f.text)
		case spec.Files[i].NetBindService:
			w.hostFile(f.Path, tar.Header{Mode: f.Mode, PAXRecords: netBindService()}, f.from)
		default:
			w.hostFile(f.Path, tar.Header{Mode: f.Mode}, f.from)
		}
	}
	for _, a := range spec.Append { // shadow the base file with a modified copy in this layer
		data, mode, err := readMember(p.roots[spec.Root].layer.path, a.Path)
		w.fail(err)
		w.text(a.Path, mode, string(data)+a.Text)
	}
	for _, l := range spec.Links {
		link := w.link
		if l.Hard {
			link = w.hardLink
		}
		for _, at := range l.Paths {
			link(at, l.Target)
		}
	}
}
