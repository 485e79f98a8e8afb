package upstreamtest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/store/registryserver"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
)

// part is a function that adds a set of files or images to a test bed.
type part func(*filler, context.Context) error

// Parts lists the optional content that Open can serve besides the default node image: container
// runtimes, add-on images, "registry", "e2e" and "patch". Open also takes runtimes with a version
// that can be compiled, such as "containerd@1.7.36" and "runc@1.2.6".
func Parts() ([]string, error) {
	table, err := parts()
	return slices.Sorted(maps.Keys(table)), err
}

func parts() (map[string]part, error) {
	table := map[string]part{
		"registry": nodePart(nodeimage.Spec{Extra: []string{registryserver.Component}}),
		"e2e":      (*filler).addSuite,
		"patch":    (*filler).addPatch,
	}
	for _, runtime := range cri.Known() {
		table[runtime] = nodePart(nodeimage.Spec{Runtimes: []string{cri.Default, runtime}})
	}
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return nil, err
	}
	addons, err := build.OnDemandImages()
	for _, image := range catalog.Images {
		if image.PullOnly { // the test bed serves only what kluster can build
			delete(addons, nodeimage.ShortName(image.Ref))
		}
	}
	for name, ref := range addons {
		table[name] = func(b *filler, ctx context.Context) error {
			archive, err := build.OnDemand(ctx, []string{ref}, b.options)
			if err != nil {
				return err
			}
			return b.addSelected(ctx, archive, []string{ref})
		}
	}
	return table, err
}

func nodePart(spec nodeimage.Spec) part {
	return func(b *filler, ctx context.Context) error { return b.addNode(ctx, spec, stamp{}) }
}

// versionsPart serves container and OCI runtimes at chosen versions. They are built in one node image.
func versionsPart(runtimes []string) part {
	var spec nodeimage.Spec
	for _, text := range runtimes {
		if slices.Contains(cri.OCINames(), cri.NameOf(text)) {
			spec.Extra = append(spec.Extra, text)
		} else {
			spec.Runtimes = append(spec.Runtimes, text)
		}
	}
	return nodePart(spec)
}

// addNode publishes the binaries and images that kluster downloads to build a node image.
func (b *filler) addNode(ctx context.Context, spec nodeimage.Spec, version stamp) error {
	spec.Source, spec.Arch = nodeimage.SourceModules, b.options.Arch
	source, err := nodeimage.Resolve(ctx, spec, nodeimage.Env{})
	if err != nil {
		return err
	}
	fmt.Fprintln(b.log, "building", source.Ref())
	image, manifest, err := build.Build(ctx, source, b.options)
	if err != nil {
		return err
	}
	preloaded, err := build.Preloaded(ctx, spec, b.options)
	if err != nil {
		return err
	}
	binaries := map[string]binary{}
	for _, component := range manifest.Components {
		if p := source.Program(component.Name); p != nil {
			binaries[component.Name] = binary{component.Digest, func() ([]byte, error) { return readBinary(image, p) }}
		}
	}
	spec.Source, spec.Kubernetes = nodeimage.SourceRelease, version.New
	release, err := nodeimage.Resolve(ctx, spec, nodeimage.Env{})
	if err != nil {
		return err
	}
	if err := b.addBinaries(ctx, release.Programs, binaries, version); err != nil {
		return err
	}
	return b.addImages(ctx, release.Images, preloaded, version)
}

// addSuite publishes Kubernetes' e2e tests and the images that they use.
func (b *filler) addSuite(ctx context.Context) error {
	fmt.Fprintln(b.log, "building the e2e suite")
	binaries, err := b.buildSuites(ctx)
	if err != nil {
		return err
	}
	x, err := b.beginRelease(ctx)
	if err != nil {
		return err
	}
	x.Components = slices.Concat(x.C.Suite.Programs, x.C.Suite.Downloads, x.C.NodeSuite.Downloads)
	if err := x.Pin(); err != nil {
		return err
	}
	if err := b.addBinaries(ctx, x.R.Programs, binaries, stamp{}); err != nil {
		return err
	}
	images, err := x.C.ConformanceImages(x.K)
	if err != nil {
		return err
	}
	var refs []string
	for _, image := range images {
		refs = append(refs, image.Ref)
	}
	archive, err := build.MakeArchive(ctx, nodeimage.Spec{}, refs, b.options)
	if err != nil {
		return err
	}
	return b.addSelected(ctx, archive, refs)
}

// buildSuites builds the binaries that the test archive holds, and returns them by name.
func (b *filler) buildSuites(ctx context.Context) (map[string]binary, error) {
	e2e, err := build.MakeSuite(ctx, build.SuiteSpec{}, b.options)
	if err != nil {
		return nil, err
	}
	node, err := build.MakeNodeSuite(ctx, build.SuiteSpec{}, b.options)
	if err != nil {
		return nil, err
	}

	binaries := map[string]binary{}
	for _, suite := range []build.Suite{node, e2e} {
		for _, p := range suite.Parts {
			binaries[p.Name] = binary{p.Digest, func() ([]byte, error) { return os.ReadFile(suite.Path(p.Name)) }}
		}
	}
	return binaries, nil
}

// addSelected publishes the images named in refs, taking their content from archive.
func (b *filler) addSelected(ctx context.Context, archive *build.Archive, refs []string) error {
	x, err := b.beginRelease(ctx)
	if err != nil {
		return err
	}
	if err := x.PickImages(refs, "images", func(nodeimage.ContainerImage) bool { return true }); err != nil {
		return err
	}
	release, err := x.ContainersOnly()
	if err != nil {
		return err
	}
	return b.addImages(ctx, release.Images, archive, stamp{})
}

func (b *filler) beginRelease(ctx context.Context) (*nodeimage.Resolver, error) {
	return nodeimage.Begin(ctx, nodeimage.Spec{Source: nodeimage.SourceRelease, Arch: b.options.Arch}, nodeimage.Env{})
}

// addPatch republishes the default Kubernetes release under a patch version unknown to kluster.
func (b *filler) addPatch(ctx context.Context) error {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return err
	}
	version, err := unlisted(catalog.Versions())
	if err != nil {
		return err
	}
	b.patch = version.New
	fmt.Fprintln(b.log, "the patch release is", b.patch)
	return b.addNode(ctx, nodeimage.Spec{}, version)
}

// addMarkers publishes the Kubernetes version marker files. They point to b.patch if it is set, and
// otherwise to the default version.
func (b *filler) addMarkers(context.Context) error {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return err
	}
	version := cmp.Or(b.patch, catalog.Versions()[0])
	minor := semver.MajorMinor(version)[1:]
	for _, marker := range []string{"release/stable", "release/stable-" + minor, "release/latest", "release/latest-" + minor, "ci/latest"} {
		if _, err := b.server.AddFile("https://dl.k8s.io/"+marker+".txt", []byte(version)); err != nil {
			return err
		}
	}
	return nil
}
