package build

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// Kept is an output of the cache that a machine without Go can be given.
type Kept struct {
	Name string // "suite-0123456789abcdef0123"
	Dir  string // see UseCache
}

func keptIn(dir string) Kept { return Kept{filepath.Base(dir), dir} }

// KeepE2E makes all that e2e runs of a version need besides a node image: the suite of
// spec, and the conformance images of its version. It returns the errors of MakeSuite
// and MakeArchive.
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

// NoteImage notes in the cache in dir ("" for the usual one) that an image of the engine was
// made elsewhere; see cache.Store.Brought.
func NoteImage(dir, ref string) error {
	note, err := noteOf(dir, ref)
	if err == nil {
		err = os.WriteFile(note, nil, 0o644)
	}
	return cache.DiskError(err)
}

// Brought reports whether an image of the engine was made elsewhere, so that this machine
// may not be able to make it again.
func Brought(dir, ref string) (bool, error) {
	note, err := noteOf(dir, ref)
	if err == nil {
		_, err = os.Stat(note)
	}
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// ForgetImage removes the note of an image that has gone, if there is one.
func ForgetImage(dir, ref string) error {
	note, err := noteOf(dir, ref)
	if err == nil {
		err = os.Remove(note)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("forgetting image %s: %w", ref, err)
	}
	return nil
}

// noteOf is the file that notes an image. No output is called so.
func noteOf(dir, ref string) (string, error) {
	c, err := cache.Open(dir)
	if err != nil {
		return "", err
	}
	return c.Brought("image@" + strings.ReplaceAll(ref, "/", "_")), nil
}

// errUnpublished ends the making of an output that nobody has published.
var errUnpublished = errors.New("it is not published")

// publishedOutput pulls an output into the cache. It returns "" if the output must be built
// instead; only a checksum mismatch is an error.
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
	if err == nil || errors.As(err, new(*nodeimage.ChecksumError)) {
		return dir, err
	}
	if !errors.Is(err, errUnpublished) && ctx.Err() == nil {
		slog.Warn("cannot pull the published artifact; building it instead", "name", step, "error", err)
	}
	return "", nil
}

// imageSet is some container images, by name, with their inputs pinned.
type imageSet struct {
	recipe *nodeimage.Recipe
	refs   []string
}

// pick picks images as PickImages does.
func pick(x *nodeimage.Resolver, refs []string, kind string, among func(nodeimage.ContainerImage) bool) (imageSet, error) {
	if err := x.PickImages(refs, kind, among); err != nil {
		return imageSet{}, err
	}
	r, err := x.ContainersOnly()
	return imageSet{r, refs}, err
}

// conformanceSet is those conformance images of a version that refs name; nil for all.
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
	return pick(x, refs, "conformance images", func(img nodeimage.ContainerImage) bool { return img.Conformance != "" && x.C.Uses(x.K, img) })
}

// output is the cache, and the name of the output there that has the images of a set.
func (s imageSet) output(opts Options) (*cache.Store, string, error) {
	outputs, err := cache.Open(opts.CacheDir)
	if err != nil {
		return nil, "", err
	}
	s.recipe.Seal()
	return outputs, cache.OutputName("images", s.recipe.Digest()), nil
}

// recordsFile lies in the folder of kept images and says what they are.
const recordsFile = "images.json"

// keep makes the folder with the images of a set.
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
		return os.WriteFile(filepath.Join(dir, recordsFile), encode.JSON(a.records), 0o644)
	})
	return keptIn(dir), err
}

// kept takes those images that refs name out of a folder that keep made; nil where there
// is none.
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
		return nil, nil // conformanceSet says what is known
	}
	a := &Archive{records: records, arch: s.recipe.Arch, cache: outputs}
	if a.layout, err = openLayout(dir, refs); err != nil {
		return nil, fmt.Errorf("reading kept images: %s: %w", dir, err)
	}
	return a, nil
}

// recordsOf tells of those images that refs name and a folder of kept images has.
func recordsOf(dir string, refs []string) []nodespec.ImageRecord {
	var all []nodespec.ImageRecord
	data, err := os.ReadFile(filepath.Join(dir, recordsFile))
	if err != nil || json.Unmarshal(data, &all) != nil {
		return nil
	}
	return slices.DeleteFunc(all, func(r nodespec.ImageRecord) bool { return !slices.Contains(refs, r.Ref) })
}

// openLayout reads a folder that save made, as far as images named by refs go.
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
		f, err := os.Open(filepath.Join(dir, blobName(d.Digest.String())))
		if err != nil {
			return l, err
		}
		m, err := v1.ParseManifest(f)
		f.Close()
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
