package build

import (
	"cmp"
	"context"
	"io"
	"io/fs"
	"runtime"
	"sync"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// Options configures a build.
type Options struct {
	// CacheDir is the build cache directory. It defaults to "kluster" in the user's cache
	// directory.
	CacheDir string
	// Sandbox runs the build commands that need a container.
	Sandbox  Sandbox
	Progress Progress // may be nil
	// Published, if not nil, downloads a prebuilt cache entry into dir and reports whether it was
	// found. Entries that are not found are built locally.
	Published func(ctx context.Context, name, dir string) (found bool, err error)
	// ReadImage passes each layer of a user's image in the container engine to put, and returns the
	// image's config. It is needed only for Spec.Preload.
	ReadImage func(ctx context.Context, img nodeimage.UserImage, put func(diffID string, layer io.Reader) error) ([]byte, error)
	// Offline forbids all network access: only cached inputs are used.
	Offline bool
	// Downloads is the client that downloads files and images. If it is nil, a default client is
	// used; that client is in offline mode if everything is built from source.
	Downloads *download.Client
	// Reporter shows download progress and announces compilation. It may be nil.
	Reporter status.Reporter
	// Source, Arch and Pins are the defaults for those fields of a nodeimage.Spec.
	Source, Arch string
	Pins         map[string]string

	missing error         // the failed download that caused the fallback to compiling
	env     nodeimage.Env // replaced in tests
	carried fs.FS         // replaced in tests
}

// job is what all parts of one build share.
type job struct {
	r         *nodeimage.Recipe
	opts      Options
	cache     *cache.Store
	jobs      *semaphore.Weighted // limits concurrent steps
	stepTimer *stepTimer
}

// builder assembles an image from what its fetcher downloads and its source builder compiles.
type builder struct {
	*job
	fetcher *fetcher
	source  *sourceBuilder
	carried map[string][]string // binaries embedded in kluster, by the Go build they replace
	// noToolchain is set if Go is needed but missing or too old. It is not reported until a download
	// succeeds, so that a user whose network is down sees the network error instead.
	noToolchain error
}

// fetcher downloads binaries, container images and Debian packages.
type fetcher struct {
	*job
	transfers *transfers
}

// Make builds the node image that spec describes. It also returns the versions and sources that it
// actually used: with SourceAuto, components are compiled if upstream is disabled or unreachable.
func Make(ctx context.Context, spec nodeimage.Spec, opts Options) (*nodeimage.Recipe, v1.Image, error) {
	var r *nodeimage.Recipe
	img, err := withFallback(spec, opts, func(spec nodeimage.Spec, opts Options) (img v1.Image, err error) {
		if r, err = nodeimage.Resolve(ctx, spec, opts.env); err == nil {
			img, _, err = Build(ctx, r, opts)
		}
		return img, err
	})
	return r, img, err
}

// Build builds the node image that r describes, using the cache if possible. Its layers are read
// lazily from the cache, so hold the cache lock (cache.UseCache) while using the image.
func Build(ctx context.Context, r *nodeimage.Recipe, opts Options) (v1.Image, nodespec.Manifest, error) {
	b, err := newBuilder(ctx, r, opts)
	if err != nil {
		return nil, nodespec.Manifest{}, err
	}
	if err := b.applyKubeadmImages(ctx); err != nil {
		return nil, nodespec.Manifest{}, err
	}
	p, err := b.parts(ctx)
	if err != nil {
		return nil, nodespec.Manifest{}, err
	}
	if r.IsPartial {
		return b.assemblePartial(ctx, p)
	}
	return b.assemble(ctx, p)
}

func newBuilder(ctx context.Context, r *nodeimage.Recipe, opts Options) (*builder, error) {
	c, err := cache.Open(opts.CacheDir)
	if err != nil {
		return nil, err
	}
	if opts.Downloads == nil {
		opts.Downloads = &download.Client{HTTP: r.Env.HTTP, Offline: opts.Offline || len(r.Downloads()) == 0}
	}
	opts.Reporter = cmp.Or(opts.Reporter, status.Reporter(status.Discard))
	j := &job{opts: opts, cache: c, jobs: semaphore.NewWeighted(int64(runtime.NumCPU()))}
	b := &builder{job: j, fetcher: &fetcher{job: j, transfers: &transfers{to: opts.Reporter}}, source: &sourceBuilder{job: j}}
	b.r, b.carried = withoutEmbedded(r, opts.embeddedFiles())
	b.stepTimer = newStepTimer(c, opts.Progress, estimatesOf(b.r))
	b.noToolchain = b.source.findToolchain(ctx)
	if len(r.Downloads()) == 0 {
		return b, b.noToolchain
	}
	return b, nil
}

// parts holds the build outputs that layers are assembled from.
type parts struct {
	outputs map[string]string // output directories, keyed by Go build name or binaryKey()
	roots   map[string]root
	pulled  map[string]clusterImage // by reference

	mu sync.Mutex
}

// binaryKey returns the key in the outputs map for a binary that is downloaded or compiled from C.
// The prefix avoids collisions with the keys of Go builds.
func binaryKey(prog *nodeimage.Program) string { return "binary " + prog.Name }

// setPart sets an entry in one of p's maps while holding p.mu.
func setPart[T any](p *parts, m map[string]T, key string, value T) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m[key] = value
}

// parts downloads and builds the files for all image layers. Building starts after the first successful
// download, so that a host without a network builds nothing for a recipe that the fallback replaces.
func (b *builder) parts(ctx context.Context) (*parts, error) {
	p := &parts{outputs: map[string]string{}, roots: map[string]root{}, pulled: map[string]clusterImage{}}
	g, ctx := errgroup.WithContext(ctx)
	startBuilding := sync.OnceFunc(func() {
		g.Go(func() error { return b.buildParts(ctx, p) })
	})
	g.Go(func() error {
		downloaded := startBuilding
		if b.opts.missing != nil {
			// Downloads are off, so they end at once, and another missing one adds to what must be compiled.
			downloaded = func() {}
		}
		if err := b.fetcher.fetch(ctx, p, downloaded); err != nil {
			return err
		}
		startBuilding()
		return nil
	})
	return p, g.Wait()
}

// buildParts installs the Debian root file systems, and unpacks or compiles the other binaries.
func (b *builder) buildParts(ctx context.Context, p *parts) error {
	if b.noToolchain != nil {
		return b.noToolchain
	}

	g, ctx := errgroup.WithContext(ctx)
	builderRoot := make(chan root, 1)
	for _, r := range b.r.Roots {
		g.Go(func() error {
			made, err := b.fetcher.debianRoot(ctx, r)
			if err != nil {
				return err
			}
			setPart(p, p.roots, r.Name, made)
			if r.Name == nodeimage.BuilderRoot {
				builderRoot <- made
			}
			return nil
		})
	}
	g.Go(func() error {
		if err := b.unpackEmbedded(ctx, p); err != nil {
			return err
		}
		return b.source.build(ctx, p, builderRoot)
	})
	return g.Wait()
}
