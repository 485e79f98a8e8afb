package build

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// Kept is a directory of cached build results. Another host can use a copy instead of compiling.
type Kept struct {
	Name string // "suite-0123456789abcdef0123"
	Dir  string // see cache.UseCache
}

func keptIn(dir string) Kept { return Kept{filepath.Base(dir), dir} }

// KeepE2E caches the e2e suite for spec and the conformance images for its Kubernetes version. It
// returns the same errors as MakeSuite and MakeArchive.
func KeepE2E(ctx context.Context, spec SuiteSpec, opts Options) ([]Kept, error) {
	suite, err := MakeSuite(ctx, spec, opts)
	if err != nil {
		return nil, err
	}
	images, err := withFallback(nodeimage.Spec{Kubernetes: spec.Kubernetes, Arch: cmp.Or(opts.Arch, spec.Arch)}, opts, func(spec nodeimage.Spec, opts Options) (Kept, error) {
		s, err := conformanceSet(ctx, spec, nil, opts)
		if err != nil {
			return Kept{}, err
		}
		return s.keep(ctx, opts)
	})
	return []Kept{keptIn(suite.Dir), images}, err
}

// NoteImage records in the cache that a Docker or Podman image was imported, not built on this
// host. dir is the cache directory, or "" for the default.
func NoteImage(dir, ref string) error {
	note, err := importMarker(dir, ref)
	if err == nil {
		err = os.WriteFile(note, nil, 0o644)
	}
	return cache.DiskError(err)
}

// Brought reports whether a Docker or Podman image was imported, for example from a bundle. The
// host may be unable to rebuild such an image.
func Brought(dir, ref string) (bool, error) {
	note, err := importMarker(dir, ref)
	if err == nil {
		_, err = os.Stat(note)
	}
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// ForgetImage undoes NoteImage. Call it after deleting the image.
func ForgetImage(dir, ref string) error {
	note, err := importMarker(dir, ref)
	if err == nil {
		err = os.Remove(note)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("removing the file that marks image %s as imported: %w", ref, err)
	}
	return nil
}

// importMarker returns the path of the file that marks an image as imported. The "image@" prefix
// avoids name collisions with other marker files.
func importMarker(dir, ref string) (string, error) {
	c, err := cache.Open(dir)
	if err != nil {
		return "", err
	}
	return c.Brought("image@" + strings.ReplaceAll(ref, "/", "_")), nil
}

// errUnpublished stops cache.Store.Get from creating an entry when there is nothing to download.
var errUnpublished = errors.New("artifact is not published")

// publishedOutput downloads a prebuilt cache entry and returns its directory. A checksum mismatch
// is an error. After any other failure it returns "", and the caller builds the entry locally.
func publishedOutput(ctx context.Context, c *cache.Store, step string, opts Options) (string, error) {
	if opts.Published == nil {
		return "", nil
	}
	dir, err := c.Get(ctx, step, func(dir string) error {
		found, err := opts.Published(ctx, step, dir)
		if err == nil && !found {
			return errUnpublished
		}
		return err
	})
	if err == nil || errors.As(err, new(*download.ChecksumError)) {
		return dir, err
	}
	if !errors.Is(err, errUnpublished) && ctx.Err() == nil {
		slog.Warn("cannot pull the published artifact; building it instead", "name", step, "error", err)
	}
	return "", nil
}

// imageSet lists container images and the exact sources to build or pull them from.
type imageSet struct {
	recipe *nodeimage.Recipe
	refs   []string
}

// pick selects the container images named by refs and resolves their exact sources.
func pick(x *nodeimage.Resolver, refs []string, kind string, among func(nodeimage.ContainerImage) bool) (imageSet, error) {
	if err := x.PickImages(refs, kind, among); err != nil {
		return imageSet{}, err
	}
	r, err := x.ContainersOnly()
	return imageSet{r, refs}, err
}

// conformanceSet returns the test images named by refs, or all conformance images if refs is nil.
func conformanceSet(ctx context.Context, spec nodeimage.Spec, refs []string, opts Options) (imageSet, error) {
	x, err := nodeimage.Begin(ctx, spec, opts.env)
	if err != nil {
		return imageSet{}, err
	}
	all, err := x.C.ConformanceImages(x.K)
	if err != nil {
		return imageSet{}, err
	}
	if refs == nil {
		for _, img := range all {
			refs = append(refs, img.Ref)
		}
	}
	return pick(x, refs, "conformance images", func(img nodeimage.ContainerImage) bool {
		return (img.Conformance != "" || img.OtherSpecs) && x.C.Uses(x.K, img)
	})
}

// output returns the build cache and the name under which these images are cached.
func (s imageSet) output(opts Options) (*cache.Store, string, error) {
	outputs, err := cache.Open(opts.CacheDir)
	if err != nil {
		return nil, "", err
	}
	s.recipe.Seal()
	return outputs, cache.OutputName("images", s.recipe.Digest()), nil
}

// recordsFile is the file that lists the container images stored in a cache directory.
const recordsFile = "images.json"

// keep builds the set's images and stores them in one cache directory.
func (s imageSet) keep(ctx context.Context, opts Options) (Kept, error) {
	outputs, name, err := s.output(opts)
	if err != nil {
		return Kept{}, err
	}
	dir, err := outputs.Get(ctx, name, func(dir string) error {
		a, err := s.build(ctx, opts)
		if err != nil {
			return err
		}
		if err := a.layout.save(dir); err != nil {
			return err
		}
		return writeJSON(filepath.Join(dir, recordsFile), a.records)
	})
	return keptIn(dir), err
}

// kept loads the images named by refs from the cache, downloading a prebuilt cache entry if needed.
// It returns nil unless one entry has all of the images.
func (s imageSet) kept(ctx context.Context, refs []string, opts Options) (*Archive, error) {
	outputs, name, err := s.output(opts)
	if err != nil {
		return nil, err
	}
	dir, err := outputs.Find(name, func(dir string) bool { return len(recordsOf(dir, refs)) == len(refs) })
	if dir == "" && err == nil {
		dir, err = publishedOutput(ctx, outputs, name, opts)
	}
	if dir == "" || err != nil {
		return nil, err
	}
	records := recordsOf(dir, refs)
	if len(records) < len(refs) {
		return nil, nil // conformanceSet reports unknown refs
	}
	a := &Archive{records: records, arch: s.recipe.Arch, cache: outputs}
	if a.layout, err = openLayout(dir, refs); err != nil {
		return nil, fmt.Errorf("reading cached images in %s: %w", dir, err)
	}
	return a, nil
}

// recordsOf returns the entries of dir/images.json that match refs.
func recordsOf(dir string, refs []string) []nodespec.ImageRecord {
	var all []nodespec.ImageRecord
	if readJSON(filepath.Join(dir, recordsFile), &all) != nil {
		return nil
	}
	return slices.DeleteFunc(all, func(r nodespec.ImageRecord) bool { return !slices.Contains(refs, r.Ref) })
}

// openLayout reads the images named by refs from a directory written by ociLayout.save.
func openLayout(dir string, refs []string) (l ociLayout, err error) {
	text, err := os.ReadFile(filepath.Join(dir, indexFile))
	if err != nil {
		return l, err
	}
	index, err := v1.ParseIndexManifest(bytes.NewReader(text))
	if err != nil {
		return l, err
	}
	index.Manifests = slices.DeleteFunc(index.Manifests, func(d v1.Descriptor) bool { return !slices.Contains(refs, d.Annotations[imageName]) })
	for _, d := range index.Manifests {
		data, err := os.ReadFile(filepath.Join(dir, blobName(d.Digest.String())))
		if err != nil {
			return l, err
		}
		m, err := v1.ParseManifest(bytes.NewReader(data))
		if err != nil {
			return l, err
		}
		for _, d := range append(slices.Clone(m.Layers), m.Config, d) {
			l.add(blob{hex: d.Digest.Hex, path: filepath.Join(dir, blobName(d.Digest.String()))})
		}
	}
	l.index = encode.JSON(index)
	return l, nil
}
