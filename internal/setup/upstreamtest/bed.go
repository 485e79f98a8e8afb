// Package upstreamtest populates a test bed: a local server that imitates the sites kluster downloads
// from. It builds the binaries and images from source and serves them in place of the real ones.
package upstreamtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/setup"
	"github.com/kluster-project/kluster/internal/testutil/testbed"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/node-image/cache"
)

// Bed is a test bed server together with the content that it serves.
type Bed struct {
	*testbed.Server
	// Patch is a made-up Kubernetes patch version, for testing versions that kluster does not know.
	// It is served only if "patch" is passed to Open.
	Patch string

	release func()
}

// filler builds the content of a test bed and adds it to the server.
type filler struct {
	server  *testbed.Server
	patch   string
	log     io.Writer
	cache   *cache.Store
	options build.Options
	release func()
	pins    map[string]digest.Digest
	served  map[string]bool // URLs and image references
}

// Open returns a test bed that serves the downloads for the default node image. The names select
// additional content; see Parts. Open builds any content that is not cached and logs its progress.
// Building requires a container engine.
func Open(ctx context.Context, log io.Writer, names ...string) (*Bed, error) {
	return OpenFor(ctx, log, runtime.GOARCH, names...)
}

// OpenFor is like Open, for nodes of the given architecture. The host must be able to emulate it.
func OpenFor(ctx context.Context, log io.Writer, arch string, names ...string) (*Bed, error) {
	table, err := parts()
	if err != nil {
		return nil, err
	}
	steps := []part{(*filler).addBase, nodePart(nodeimage.Spec{})}
	var versioned []string
	for _, name := range names {
		switch {
		case strings.Contains(name, "@"):
			versioned = append(versioned, name)
		case table[name] == nil:
			known := strings.Join(slices.Sorted(maps.Keys(table)), ", ")
			return nil, fmt.Errorf("unknown test bed content %q: must be RUNTIME@VERSION or one of %s", name, known)
		default:
			steps = append(steps, table[name])
		}
	}
	if len(versioned) > 0 {
		steps = append(steps, versionsPart(versioned))
	}
	engine, err := setup.Connect(ctx, "")
	if err != nil {
		return nil, err
	}
	b, err := newFiller(ctx, log)
	if err != nil {
		return nil, err
	}
	b.options = build.Options{CacheDir: b.cache.Dir, Sandbox: nodeimages.Sandbox{Provider: engine}, Source: nodeimage.SourceModules, Arch: arch}
	bed := &Bed{Server: b.server, release: b.release}
	for _, step := range append(steps, (*filler).addMarkers, (*filler).addMirrors, (*filler).writePins) {
		if err := step(b, ctx); err != nil {
			bed.Close()
			return nil, err
		}
	}
	bed.Patch = b.patch
	return bed, nil
}

func newFiller(ctx context.Context, log io.Writer) (*filler, error) {
	b := &filler{log: log, pins: map[string]digest.Digest{}, served: map[string]bool{}}
	dir, err := setup.CacheDir()
	if err != nil {
		return nil, err
	}
	if b.cache, err = cache.Open(dir); err != nil {
		return nil, err
	}
	if b.release, err = cache.UseCache(ctx, dir); err != nil {
		return nil, err
	}
	store, err := b.tempDir()
	if err != nil {
		b.release()
		return nil, err
	}
	b.server = testbed.New(testbed.Store(store))
	return b, nil
}

// Close removes the directory of served files. The cached copies are kept.
func (b *Bed) Close() {
	os.RemoveAll(string(b.Store))
	b.release()
}

// PinsFile returns the path to set in KLUSTER_PINS. The file lists the checksums of the test bed's
// files, which kluster then checks instead of the upstream checksums and signatures.
func (b *Bed) PinsFile() string { return pinsFile(b.Store) }

func pinsFile(store testbed.Store) string { return filepath.Join(string(store), "pins") }

// Env returns the environment variables that make kluster download from the test bed at address.
func (b *Bed) Env(address net.Addr) []string {
	return []string{download.UpstreamVariable + "=http://" + address.String(), nodeimages.PinsVariable + "=" + b.PinsFile()}
}

func (b *filler) writePins(context.Context) error {
	var text strings.Builder
	for _, ref := range slices.Sorted(maps.Keys(b.pins)) {
		fmt.Fprintf(&text, "%s  %s\n", b.pins[ref].Encoded(), ref)
	}
	return os.WriteFile(pinsFile(b.server.Store), []byte(text.String()), 0o644)
}

func (b *filler) tempDir() (string, error) {
	parent, err := cache.TempDir(b.cache.Dir)
	if err != nil {
		return "", err
	}
	return os.MkdirTemp(parent, "testbed-")
}

// format is part of the cache key. Increment it when a code change alters the served content.
const format = 1

// publish serves the content that the fill function writes. The content is cached, keyed by inputs.
func (b *filler) publish(ctx context.Context, name string, inputs any, fill func(testbed.Store) error) error {
	dir, err := b.cache.Get(ctx, cache.OutputName("testbed-"+name, []any{format, inputs}), func(dir string) error {
		fmt.Fprintln(b.log, "publishing", name)
		return fill(testbed.Store(filepath.Join(dir, "store")))
	})
	if err != nil {
		return fmt.Errorf("publishing %s: %w", name, err)
	}
	dir = filepath.Join(dir, "store")
	return fs.WalkDir(os.DirFS(dir), ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		to := filepath.Join(string(b.server.Store), file)
		if entry.IsDir() {
			return os.MkdirAll(to, 0o755)
		}
		if err := os.Link(filepath.Join(dir, file), to); !errors.Is(err, fs.ErrExist) {
			return err
		}
		return nil
	})
}
