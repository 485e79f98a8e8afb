// Package build makes node images of recipes, layer by layer, each cached by the content of
// its inputs; a manifest in the image's labels says what is inside. It also builds what
// Kubernetes' e2e suites and add-ons need.
//
// It never talks to a container engine: what must run in a container runs in a Sandbox that
// the caller gives.
package build

import (
	"cmp"
	"context"
	"io/fs"
	"runtime"
	"sync"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/kluster-project/kluster/internal/download"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// Options of a build.
type Options struct {
	// CacheDir keeps what was built; "" for kluster's folder in the user's
	// cache folder.
	CacheDir string
	// Sandbox runs what must run in a container.
	Sandbox  Sandbox
	Progress Progress // may be nil
	// Published puts an output that somebody has published into a folder, by its name; found
	// is false without one. It may be nil, and what it fails to bring is made.
	Published func(ctx context.Context, name, dir string) (found bool, err error)
	// Offline forbids all network access: only cached inputs are used.
	Offline bool
	// Downloads fetches what upstream publishes. If it is nil, a source build downloads nothing
	// from upstream, and other builds use the default settings.
	Downloads *download.Client
	// Reporter shows download progress and announces compilation. It may be nil.
	Reporter status.Reporter
	// Source, Arch and Pins are the defaults for those fields of a nodeimage.Spec.
	Source, Arch string
	Pins         map[string]string

	missing error         // why this build compiles what it would otherwise download
	env     nodeimage.Env // replaced in tests
	carried fs.FS         // replaced in tests
}

// builder is one run of Build.
type builder struct {
	r         *nodeimage.Recipe
	opts      Options
	cache     *cache.Store
	jobs      *semaphore.Weighted // limits the steps that run at once
	clock     *clock
	transfers *transfers
	carried   map[string][]string // the files of carried binaries, by graph
	// noToolchain is reported once upstream answers. If it does not, that is the first cause.
	noToolchain error
}

// Make resolves spec and builds its image. With nodeimage.SourceAuto it compiles whatever
// cannot be downloaded, so the recipe may differ from the one that Resolve returns.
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

// Build makes the image of a recipe, from the cache where it can. The image's
// layers are files of the cache, read when the image is: see UseCache.
func Build(ctx context.Context, r *nodeimage.Recipe, opts Options) (v1.Image, nodespec.Manifest, error) {
	b, err := newBuilder(ctx, r, opts)
	if err != nil {
		return nil, nodespec.Manifest{}, err
	}
	if err := b.askKubeadm(ctx); err != nil {
		return nil, nodespec.Manifest{}, err
	}
	p, err := b.parts(ctx)
	if err != nil {
		return nil, nodespec.Manifest{}, err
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
	b := &builder{opts: opts, cache: c, jobs: semaphore.NewWeighted(int64(runtime.NumCPU())), transfers: &transfers{to: opts.Reporter}}
	b.r, b.carried = withoutCarried(r, opts.carriedFiles())
	b.clock = newClock(c, opts.Progress, estimatesOf(b.r))
	if b.noToolchain = findToolchain(ctx, b.r); len(r.Downloads()) == 0 {
		return b, b.noToolchain
	}
	return b, nil
}

// parts are what the layers are made of.
type parts struct {
	outputs map[string]string // directories of graphs by name, and of single binaries by singly
	roots   map[string]root
	pulled  map[string]clusterImage // by reference

	mu sync.Mutex
}

// singly is what the output of a program that is made by itself is called: its graph may
// have its name.
func singly(prog *nodeimage.Program) string { return "program " + prog.Name }

func (p *parts) setOutput(name, dir string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.outputs[name] = dir
}

func (p *parts) setRoot(name string, r root) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.roots[name] = r
}

func (p *parts) setPulled(img clusterImage) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pulled[img.spec.Ref] = img
}

// parts gathers everything that layers are made of. Compiling waits for the downloads, since
// a missing one changes what is compiled. Roots only wait until upstream has answered once.
func (b *builder) parts(ctx context.Context) (*parts, error) {
	p := &parts{outputs: map[string]string{}, roots: map[string]root{}, pulled: map[string]clusterImage{}}
	g, ctx := errgroup.WithContext(ctx)
	fetched := make(chan struct{})
	startRoots := sync.OnceFunc(func() {
		if b.noToolchain != nil {
			g.Go(func() error { return b.noToolchain })
			return
		}
		for _, r := range b.r.Roots {
			g.Go(func() error { return b.makeRoot(ctx, p, r, fetched) })
		}
	})
	g.Go(func() error {
		if err := b.fetch(ctx, p, startRoots); err != nil || b.noToolchain != nil {
			return cmp.Or(err, b.noToolchain)
		}
		b.announceGraphs()
		close(fetched)
		startRoots()
		if err := b.unpackCarried(ctx, p); err != nil {
			return err
		}
		return b.makeGraphs(ctx, p)
	})
	return p, g.Wait()
}

// makeGraphs builds one graph after the other: each uses all processors, and finds
// compiled what it has in common with those before it. That takes longest, so it waits for no
// other step: these often wait for the network.
func (b *builder) makeGraphs(ctx context.Context, p *parts) error {
	compiler := *b
	compiler.jobs = semaphore.NewWeighted(1)
	for i := range b.r.Graphs {
		if graph := &b.r.Graphs[i]; !graph.CGO && len(graph.Packages) > 0 {
			dir, err := compiler.goBuild(ctx, graph, nil)
			if err != nil {
				return err
			}
			p.setOutput(graph.Name, dir)
		}
	}
	return nil
}

// makeRoot makes a root. The builder's root then compiles, once fetched is closed.
func (b *builder) makeRoot(ctx context.Context, p *parts, r nodeimage.Root, fetched <-chan struct{}) error {
	made, err := b.debianRoot(ctx, r)
	if err != nil {
		return err
	}
	p.setRoot(r.Name, made)
	if r.Name != nodeimage.BuilderRoot {
		return nil
	}
	select {
	case <-fetched:
		return b.inSandbox(ctx, p, made)
	case <-ctx.Done():
		return ctx.Err()
	}
}
