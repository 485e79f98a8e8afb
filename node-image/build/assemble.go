package build

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// assemble stacks the layers into an image. The layers that most images share are at the bottom.
func (b *builder) assemble(ctx context.Context, p *parts) (v1.Image, nodespec.Manifest, error) {
	none := nodespec.Manifest{}
	images, err := b.clusterImages(ctx, p)
	if err != nil {
		return nil, none, err
	}
	userImages, err := b.userImages(ctx)
	if err != nil {
		return nil, none, err
	}
	images = append(images, userImages...)
	for i, img := range images {
		if images[i], err = b.applyDeletions(ctx, img); err != nil {
			return nil, none, fmt.Errorf("image %s: %w", img.spec.Ref, err)
		}
	}
	s := newStack()
	s.add(p.roots[nodeRoot].layer, "")
	below, above := b.layerOrder()
	if err := b.addBinaries(ctx, p, s, below); err != nil {
		return nil, none, err
	}
	if err := b.addStores(ctx, p, s, images); err != nil {
		return nil, none, err
	}
	if err := b.addBinaries(ctx, p, s, above); err != nil {
		return nil, none, err
	}
	files, err := b.layer(ctx, "layer-rootfs", []string{b.r.RootFS}, writeRootEntries)
	if err != nil {
		return nil, none, err
	}
	s.add(files, "")
	if err := b.addBinaries(ctx, p, s, []string{nodeimage.NodeLayer}); err != nil {
		return nil, none, err
	}
	manifest, err := b.manifest(ctx, p, images)
	if err != nil {
		return nil, none, err
	}
	text, err := notices(manifest)
	if err != nil {
		return nil, none, err
	}
	description, err := b.layer(ctx, "layer-notices", []string{text, b.r.Kubernetes}, func(w *layerWriter) {
		w.text("usr/share/doc/kluster/THIRD_PARTY_NOTICES", 0o644, text)
		w.text("kind/version", 0o644, b.r.Kubernetes) // scripts read it from the image of "kind build node-image"
	})
	if err != nil {
		return nil, none, err
	}
	s.add(description, "")
	img, err := b.finish(s, manifest)
	return img, manifest, err
}

// layerOrder returns the layers of binaries below and above the preloaded images. A common layer with one of
// the user's binaries goes above them, so that each new build does not load the images again.
func (b *builder) layerOrder() (below, above []string) {
	common := xslices.Filter(nodeimage.CommonLayers, func(layer string) bool {
		isCustom := func(p nodeimage.Program) bool { return p.Layer == layer && p.Kind == nodeimage.KindFile }
		return !slices.ContainsFunc(b.r.Programs, isCustom)
	})
	others := xslices.Filter(slices.Concat(nodeimage.HelperLayers, nodeimage.ProgramLayers), func(layer string) bool {
		return !slices.Contains(common, layer)
	})
	return slices.Concat(common, nodeimage.RuntimeLayers), others
}

// assemblePartial stacks only the layers of binaries.
func (b *builder) assemblePartial(ctx context.Context, p *parts) (v1.Image, nodespec.Manifest, error) {
	s := newStack()
	below, above := b.layerOrder()
	if err := b.addBinaries(ctx, p, s, slices.Concat(below, above)); err != nil {
		return nil, nodespec.Manifest{}, err
	}

	manifest, err := b.manifest(ctx, p, nil)
	if err != nil {
		return nil, manifest, err
	}
	img, err := b.finish(s, manifest)
	return img, manifest, err
}

// addStores adds a layer of preloaded images for each container runtime. Each layer is built in a
// container with only that runtime installed, so changes to other binaries do not rebuild it.
func (b *builder) addStores(ctx context.Context, p *parts, s *stack, images []clusterImage) error {
	for _, name := range b.r.Runtimes {
		runtime, err := cri.Get(name)
		if err != nil {
			return err
		}
		own := newStack()
		own.add(p.roots[nodeRoot].layer, "")
		if err := b.addBinaries(ctx, p, own, b.r.LayersOf(name)); err != nil {
			return err
		}
		under, err := plainImage(own.layers...)
		if err != nil {
			return err
		}
		store, err := b.store(ctx, runtime, under, images)
		if err != nil {
			return err
		}
		s.add(store, nodeimage.StoreFolder(name))
	}
	return nil
}

// addBinaries builds the named layers of binaries and appends them to s.
func (b *builder) addBinaries(ctx context.Context, p *parts, s *stack, names []string) error {
	for _, name := range names {
		var files []placedFile
		own := ""
		for _, prog := range b.r.Programs {
			if prog.Layer != name {
				continue
			}
			from, digest, err := b.binary(ctx, p, prog.Name)
			if err != nil {
				return err
			}
			if prog.Shared {
				own = nodeimage.ProgramFolder(name)
			}
			files = append(files, place(prog, from, digest))
		}
		if len(files) == 0 {
			continue // the layer is not part of this image
		}
		layer, err := b.layer(ctx, "layer-"+name, files, func(w *layerWriter) { writeBinaries(w, files) })
		if err != nil {
			return err
		}
		s.add(layer, own)
	}
	return nil
}

func (b *builder) manifest(ctx context.Context, p *parts, images []clusterImage) (nodespec.Manifest, error) {
	m := nodespec.Manifest{Kubernetes: b.r.Kubernetes, Arch: b.r.Arch, Runtimes: b.r.Runtimes, Recipe: b.r.Digest(), Unavailable: b.r.Unavailable}
	m.PatchesAllRuntimes = true
	m.AdoptsImages = true
	m.KubeadmDefaults, m.ConfiguresVersions, m.ChosenVersions = true, true, b.r.ChosenVersions
	reported, err := b.userVersions(ctx, p)
	if err != nil {
		return m, err
	}
	for _, prog := range b.r.Programs {
		if prog.Kind == nodeimage.KindDebian {
			continue // listed with the Debian packages instead; see addPackages
		}
		_, digest, err := b.binary(ctx, p, prog.Name)
		if err != nil {
			return m, err
		}
		version := cmp.Or(reported[prog.Name], prog.Version)
		m.Components = append(m.Components, nodespec.ComponentRecord{Name: prog.Name, Version: version, Source: prog.Source, Digest: digest, Differs: prog.Differs})
	}
	b.addPackages(p, &m)
	m.Images, err = records(b.r.Runtimes, images)
	b.separateUserImages(&m)
	return m, err
}

// records returns manifest entries for the images that at least one container runtime preloads.
func records(runtimes []string, images []clusterImage) ([]nodespec.ImageRecord, error) {
	var all []nodespec.ImageRecord
	for _, img := range images {
		r := img.record
		for _, name := range runtimes {
			runtime, err := cri.Get(name)
			if err != nil {
				return nil, err
			}
			if !isStored(runtime, img, images) {
				r.Without = append(r.Without, name)
			}
		}
		if len(r.Without) < len(runtimes) {
			all = append(all, r)
		}
	}
	return all, nil
}

// addPackages records Debian packages in the manifest. It includes the packages installed in the
// node or in a container image, and the packages from which files were extracted.
func (b *builder) addPackages(p *parts, m *nodespec.Manifest) {
	for _, r := range b.r.Roots {
		root := p.roots[r.Name]
		for _, pkg := range root.packages {
			switch {
			case r.Name == nodeimage.BuilderRoot: // not part of any image
			case r.Extracted() && !slices.Contains(r.Packages, pkg.Name): // an unused dependency
			case r.Extracted() && b.isDownloaded(pkg.Name):
			case r.Extracted():
				m.Components = append(m.Components, nodespec.ComponentRecord{Name: pkg.Name, Version: pkg.Version, Source: "debian", Digest: root.layer.meta.DiffID.String()})
			case !slices.Contains(m.Packages, pkg):
				m.Packages = append(m.Packages, pkg)
			}
		}
	}
}

// isDownloaded reports whether a binary comes from upstream's release, and so not from Debian's package.
func (b *builder) isDownloaded(name string) bool {
	prog := b.r.Program(name)
	return prog != nil && prog.Kind == nodeimage.KindRelease
}

// finish sets the image's configuration.
func (b *builder) finish(s *stack, m nodespec.Manifest) (v1.Image, error) {
	img, err := plainImage(s.layers...)
	if err != nil {
		return nil, err
	}
	return mutate.ConfigFile(img, &v1.ConfigFile{
		Architecture: b.r.Arch, OS: "linux", RootFS: rootFS(s.layers),
		Config: v1.Config{
			Entrypoint: []string{nodespec.NodeBinary, "init"},
			Env:        []string{"PATH=" + nodePath, "container=docker"},
			StopSignal: "SIGRTMIN+3",
			Labels: map[string]string{
				nodespec.LabelManifest:   string(encode.JSON(m)),
				nodespec.LabelProtocol:   strconv.Itoa(nodespec.Protocol),
				nodespec.LabelKubernetes: b.r.Kubernetes,
				nodespec.LabelLayers:     string(encode.JSON(s.own)),
			},
		},
	})
}

// writeRootEntries writes the directories, files and symlinks that kluster adds to a node.
func writeRootEntries(w *layerWriter) {
	for _, d := range nodeimage.AllDirs() {
		w.dir(d, 0o755)
	}
	for _, e := range nodeimage.RootEntries() {
		if e.Link != "" {
			w.link(e.Name, e.Link)
		} else {
			w.text(e.Name, e.Mode, e.Text)
		}
	}
}
