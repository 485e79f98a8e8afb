package bundle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"time"

	"github.com/moby/go-archive/compression"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/store/bundlefmt"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// SaveOptions selects the contents of a bundle.
type SaveOptions struct {
	Kubernetes []string // versions; empty for the default
	Runtimes   []string // container runtimes; empty for the default
	Arch       string   // target architecture; empty for the container engine's
	E2E        bool     // include the Kubernetes e2e test binaries and images
	Addons     []string // add-on names; dependencies are included
	// Binary is the path to the kluster binary, and Version is its version.
	Binary, Version string
}

// Info describes a bundle that was saved, loaded or pushed.
type Info struct {
	bundlefmt.Contents
	Size    int64   `json:"size"` // bytes
	Seconds float64 `json:"seconds"`
}

type bundleSave struct {
	env      *cluster.Env
	opt      SaveOptions
	req      request
	contents bundlefmt.Contents
	images   []provider.Image // in the same order as contents.Images
	outputs  []build.Kept     // in the same order as contents.Outputs
	read     int64            // bytes read so far
}

// Save writes a bundle with everything needed to create clusters and run e2e tests on a host that
// has only a container engine. Missing artifacts are built first.
func Save(ctx context.Context, env *cluster.Env, w io.Writer, opt SaveOptions) (*Info, error) {
	began := time.Now()
	req, err := resolveRequest(env, opt.Kubernetes, opt.Runtimes, opt.E2E, opt.Addons)
	if err != nil {
		return nil, err
	}
	host, err := env.Provider.Host(ctx)
	if err != nil {
		return nil, err
	}
	req.arch = cmp.Or(opt.Arch, host.Arch)
	release, err := cache.UseCache(ctx, env.CacheDir)
	if err != nil {
		return nil, err
	}
	defer release()
	s := &bundleSave{env: env, opt: opt, req: req, contents: bundlefmt.Contents{
		Format: bundlefmt.Format, Kluster: opt.Version, Arch: req.arch, Kubernetes: req.kubernetes, Runtimes: req.runtimes, E2E: req.e2e,
		Go: []string{runtime.Version()}, Addons: []string{}, Images: []string{}, Outputs: []string{},
	}}
	for _, prepare := range []func(context.Context) error{s.ensureImages, s.ensureOutputs, s.ensureAddons} {
		if err := prepare(ctx); err != nil {
			return nil, err
		}
	}
	for _, k := range s.outputs {
		s.contents.Outputs = append(s.contents.Outputs, k.Name)
	}
	step := env.Reporter.Step("Writing the bundle", 0)
	size, err := s.write(ctx, w, step)
	step.End(err)
	if err != nil {
		return nil, err
	}
	return &Info{Contents: s.contents, Size: size, Seconds: time.Since(began).Seconds()}, nil
}

func (s *bundleSave) buildOptions(ctx context.Context, step status.Step) (build.Options, error) {
	opts, err := nodeimages.BuildOptions(ctx, s.env, step)
	opts.Arch = s.req.arch
	return opts, err
}

func (s *bundleSave) ensureImages(ctx context.Context) (err error) {
	step := s.env.Reporter.Step("Preparing node images", 0)
	defer func() { step.End(err) }()
	for _, spec := range s.req.images() {
		spec.Arch = s.req.arch
		ref, err := nodeimages.Ensure(ctx, s.env, spec, step)
		if err != nil {
			return err
		}
		img, err := s.env.ImageStore().Image(ctx, ref)
		if err != nil {
			return err
		}
		s.contents.Images, s.images = append(s.contents.Images, ref), append(s.images, img)
	}
	return nil
}

func (s *bundleSave) ensureOutputs(ctx context.Context) (err error) {
	if !s.req.e2e {
		return nil
	}
	step := s.env.Reporter.Step("Preparing test binaries and images", 0)
	defer func() { step.End(err) }()
	opts, err := s.buildOptions(ctx, step)
	if err != nil {
		return err
	}
	for _, v := range s.req.kubernetes {
		kept, err := build.KeepE2E(ctx, s.req.suite(v), opts)
		if err != nil {
			return err
		}
		s.outputs = append(s.outputs, kept...)
	}
	return nil
}

// ensureAddons builds the add-ons' images and fetches their manifests.
func (s *bundleSave) ensureAddons(ctx context.Context) (err error) {
	if s.req.addons == nil {
		return nil
	}
	step := s.env.Reporter.Step("Preparing add-on images and manifests", 0)
	defer func() { step.End(err) }()
	j := s.req.addons
	opts, err := s.buildOptions(ctx, step)
	if err != nil {
		return err
	}
	kept, err := build.KeepAddons(ctx, j.Refs, j.ModuleFiles(), opts)
	if err != nil {
		return err
	}
	for _, a := range j.All {
		s.contents.Addons = append(s.contents.Addons, a.Name)
	}
	s.outputs = append(s.outputs, kept...)
	return nil
}

func (s *bundleSave) write(ctx context.Context, w io.Writer, step status.Step) (size int64, err error) {
	total, err := s.total()
	if err != nil {
		return 0, err
	}
	report := func(n int64) {
		s.read += n
		step.Progress(min(s.read, total), total)
	}
	tmp, err := cache.TempDir(s.env.CacheDir)
	if err != nil {
		return 0, err
	}
	b, err := bundlefmt.NewWriter(&contextWriter{ctx, w}, tmp, s.contents, s.opt.Binary)
	if err != nil {
		return 0, err
	}
	for i, img := range s.images {
		if err := s.image(ctx, b, s.contents.Images[i], img, report); err != nil {
			return 0, err
		}
	}
	for _, k := range s.outputs {
		if err := b.Output(k.Name, k.Dir, report); err != nil {
			return 0, err
		}
	}
	err = b.Close()
	return b.Size(), err
}

// total estimates the number of bytes to read. Shared layers are read only once.
func (s *bundleSave) total() (bytes int64, err error) {
	for _, img := range s.images {
		bytes = max(bytes, img.Size) // the images share most layers, so count only the largest
	}
	for _, k := range s.outputs {
		n, err := cache.SizeOf(k.Dir)
		if err != nil {
			return 0, fmt.Errorf("getting the size of %s: %w", k.Name, err)
		}
		bytes += n
	}
	return bytes, nil
}

// image writes the image layers that the bundle does not have yet, and then the image manifest.
func (s *bundleSave) image(ctx context.Context, b *bundlefmt.Writer, ref string, img provider.Image, report func(n int64)) error {
	wanted := map[string]bool{}
	for _, id := range img.DiffIDs {
		wanted[id] = !b.HasLayer(id)
	}
	content, err := s.env.ImageStore().ReadImage(ctx, ref, wanted, func(l provider.ImageLayer, r io.Reader) error {
		plain, err := compression.DecompressStream(bundlefmt.WithProgress(r, report))
		if err != nil {
			return fmt.Errorf("decompressing layer %s: %w", l.DiffID, err)
		}
		defer plain.Close()
		return b.Layer(l.DiffID, plain)
	})
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		return err
	}
	return b.Image(ref, content.Config)
}

// contextWriter is a writer that fails once its context is canceled.
type contextWriter struct {
	ctx context.Context //nolint:containedctx // Write has no context parameter
	w   io.Writer
}

func (c *contextWriter) Write(p []byte) (int, error) {
	if c.ctx.Err() != nil {
		return 0, context.Cause(c.ctx)
	}
	n, err := c.w.Write(p)
	if err != nil && !errors.Is(err, context.Cause(c.ctx)) {
		err = fmt.Errorf("writing the bundle: %w", err)
	}
	return n, err
}
