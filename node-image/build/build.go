// Package build makes node images of recipes, layer by layer, each cached by the content of
// its inputs; a manifest in the image's labels says what is inside. It also builds what
// Kubernetes' e2e suites and add-ons need.
//
// It never talks to a container engine: what must run in a container runs in a Sandbox that
// the caller gives.
package build

import (
	"context"
	"runtime"
	"sync"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/kluster-project/kluster/internal/nodespec"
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

	env nodeimage.Env // of another machine than this one, for tests
}

// builder is one run of Build.
type builder struct {
	r     *nodeimage.Recipe
	opts  Options
	cache *cache.Store
	jobs  *semaphore.Weighted // as many steps run at once
	clock *clock
}

// Build makes the image of a recipe, from the cache where it can. The image's
// layers are files of the cache, read when the image is: see UseCache.
func Build(ctx context.Context, r *nodeimage.Recipe, opts Options) (v1.Image, nodespec.Manifest, error) {
	b, err := newBuilder(ctx, r, opts)
	if err != nil {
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
	if err := findToolchain(ctx, r); err != nil {
		return nil, err
	}
	return &builder{r: r, opts: opts, cache: c, jobs: semaphore.NewWeighted(int64(runtime.NumCPU())), clock: newClock(c, opts.Progress, estimatesOf(r))}, nil
}

// parts are what the layers are made of.
type parts struct {
	outputs map[string]string // folders of graphs by name, and of programs made by themselves by singly
	roots   map[string]root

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

// parts makes, at once as far as the machine allows, all that layers are made of.
func (b *builder) parts(ctx context.Context) (*parts, error) {
	p := &parts{outputs: map[string]string{}, roots: map[string]root{}}
	g, ctx := errgroup.WithContext(ctx)
	for _, r := range b.r.Roots {
		g.Go(func() error { return b.makeRoot(ctx, p, r) })
	}
	g.Go(func() error { return b.makeGraphs(ctx, p) })
	for i := range b.r.Programs {
		if prog := &b.r.Programs[i]; prog.Kind == nodeimage.KindRelease {
			g.Go(func() error {
				dir, err := b.published(ctx, prog)
				p.setOutput(singly(prog), dir)
				return err
			})
		}
	}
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

// makeRoot makes a root; the builder's is put to work at once.
func (b *builder) makeRoot(ctx context.Context, p *parts, r nodeimage.Root) error {
	made, err := b.debianRoot(ctx, r)
	if err != nil {
		return err
	}
	p.setRoot(r.Name, made)
	if r.Name == nodeimage.BuilderRoot {
		return b.inSandbox(ctx, p, made)
	}
	return nil
}
