package build

import (
	"context"
	"path/filepath"
	"strings"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// Glibc is a cached copy of Debian's C library. Hold the cache.UseCache lock to use it.
type Glibc struct {
	Loader      string // path of ld.so
	LibraryPath string // value for its --library-path flag
}

// MakeGlibc returns the C library for the host's architecture, with which upstream's test binaries run
// on a Linux host that has another one.
func MakeGlibc(ctx context.Context, opts Options) (Glibc, error) {
	opts.Arch = "" // opts.Arch is for nodes
	return withFallback(nodeimage.Spec{}, opts, func(spec nodeimage.Spec, opts Options) (Glibc, error) {
		x, err := nodeimage.Begin(ctx, spec, opts.env)
		if err != nil {
			return Glibc{}, err
		}
		x.Components = x.C.Suite.Glibc
		files, err := buildSelected(ctx, x, opts)
		if err != nil {
			return Glibc{}, err
		}
		var dirs []string
		for _, library := range files[1:] {
			dirs = append(dirs, filepath.Dir(library.from))
		}
		return Glibc{Loader: files[0].from, LibraryPath: strings.Join(dirs, ":")}, nil
	})
}
