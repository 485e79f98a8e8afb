package build

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/download"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// ModuleFile selects a file in a Go module, or several files in one directory. For a project whose
// module is not served, it selects a file at a URL instead.
type ModuleFile struct {
	// Graph names the go.mod and go.sum in configs/modules that pin the module's version.
	Graph string
	// Module is the module path. It defaults to the first module listed under graphs.<Graph> in
	// components.yaml.
	Module string
	// Path is the slash-separated path in the module. Its last element may be a path.Match pattern.
	Path string
	// URL and SHA256 replace the other fields. Options.Pins overrides SHA256.
	URL, SHA256 string
}

func (f ModuleFile) String() string {
	if f.URL != "" {
		return f.URL
	}
	return f.Graph + " " + path.Join(f.Module, f.Path)
}

// ModuleFiles reads files from Go modules, using the cache if possible. For each ModuleFile it
// returns the contents of the matching files, sorted by name. It returns the same errors as Resolve
// and Build.
func ModuleFiles(ctx context.Context, wanted []ModuleFile, opts Options) ([][][]byte, error) {
	if len(wanted) == 0 {
		return nil, nil
	}
	dirs, err := moduleFileDirs(ctx, wanted, opts)
	if err != nil {
		return nil, err
	}
	var out [][][]byte
	for _, dir := range dirs {
		texts, err := readFiles(dir)
		if err != nil {
			return nil, err
		}
		out = append(out, texts)
	}
	return out, nil
}

// readFiles returns the contents of the non-hidden files in dir.
func readFiles(dir string) ([][]byte, error) {
	entries, err := os.ReadDir(dir)
	var texts [][]byte
	for _, e := range entries { // sorted by name
		if strings.HasPrefix(e.Name(), ".") {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return nil, err
		}
		texts = append(texts, text)
	}
	return texts, err
}

// moduleFileDirs returns, for each ModuleFile, a cache directory with the matching files.
func moduleFileDirs(ctx context.Context, wanted []ModuleFile, opts Options) ([]string, error) {
	x, err := nodeimage.Begin(ctx, nodeimage.Spec{}, opts.env)
	if err != nil {
		return nil, err
	}
	b, err := newBuilder(ctx, x.R, opts)
	if err != nil {
		return nil, err
	}
	var dirs []string
	for _, f := range wanted {
		dir, err := b.fileDir(ctx, x, f)
		if err != nil {
			return nil, err
		}
		dirs = append(dirs, dir)
	}
	return dirs, nil
}

func (b *builder) fileDir(ctx context.Context, x *nodeimage.Resolver, f ModuleFile) (string, error) {
	if f.URL != "" {
		return b.fetcher.urlFile(ctx, f.URL, cmp.Or(b.opts.Pins[f.URL], f.SHA256))
	}
	g := x.C.Graph(f.Graph)
	if g == nil {
		return "", &nodeimage.SpecError{Field: "graph", Reason: fmt.Sprintf("unknown module graph %q", f.Graph)}
	}
	in, err := x.Graph(*g)
	if err != nil {
		return "", err
	}
	dir, err := b.moduleFiles(ctx, &in, f.Module, f.Path)
	if err != nil {
		return "", fmt.Errorf("reading %s: %w", f, err)
	}
	return dir, nil
}

// urlFile downloads a pinned file and returns the cache directory that holds it.
func (d *fetcher) urlFile(ctx context.Context, url, sum string) (string, error) {
	want, err := digest.Parse("sha256:" + sum)
	if err != nil {
		return "", &nodeimage.SpecError{Field: "sha256", Reason: fmt.Sprintf("%s has no valid checksum: %v", url, err)}
	}
	file, err := d.downloadDigest(ctx, url, want)
	if err != nil {
		return "", explainDownloadOnly(err)
	}
	return filepath.Dir(file), nil
}

// moduleFiles copies the files that match pattern from a Go module to a cache directory, and
// returns that directory. The module defaults to g.Modules[0].
func (b *builder) moduleFiles(ctx context.Context, g *nodeimage.GraphInput, module, pattern string) (string, error) {
	name, inputs, err := filesStep(g, module, pattern)
	if err != nil {
		return "", err
	}
	module = cmp.Or(module, g.Modules[0])
	step := cache.OutputName(name, inputs)
	if !cache.IsMade(b.cache.Path(step)) {
		if dir := b.earlierFiles(*g, module, pattern); dir != "" {
			return dir, nil
		}
		if dir, err := publishedOutput(ctx, b.cache, step, b.opts); dir != "" || err != nil {
			return dir, err
		}
	}
	return b.step(ctx, name, inputs, func(dir string) error {
		return b.copyFromModule(ctx, g, module, pattern, dir)
	})
}

// earlierFiles looks for module files under the cache keys that earlier kluster releases used. It
// returns their directory, or "" if they are not cached.
func (b *builder) earlierFiles(g nodeimage.GraphInput, module, pattern string) string {
	for _, g.Sum = range g.EarlierSums {
		name, inputs, err := filesStep(&g, module, pattern)
		if dir := b.cache.Path(cache.OutputName(name, inputs)); err == nil && cache.IsMade(dir) {
			return dir
		}
	}
	return ""
}

// copyFromModule copies the matching files from a Go module. If no packages need compiling, it
// first tries to download the module as a zip file, so that Go need not be installed.
func (b *builder) copyFromModule(ctx context.Context, g *nodeimage.GraphInput, module, pattern, to string) error {
	var missing error
	if g.Tree == nil && len(g.Packages) == 0 {
		missing = b.fetcher.copyFromZip(ctx, g, module, pattern, to)
		// The go command may have a proxy of its own, and it compiles nothing here.
		if !errors.Is(missing, download.ErrUnavailable) && !errors.As(missing, new(*download.ConnectError)) {
			return missing
		}
	}
	if _, err := goVersion(ctx, b.r.Env.Go); err != nil {
		return explainFallback(missing, err)
	}
	from, err := b.source.moduleDir(ctx, g, module)
	if err != nil {
		return err
	}
	return copyMatching(os.DirFS(from), pattern, to)
}

// filesStep returns the name and cache key of the build step that copies files from a Go module.
func filesStep(g *nodeimage.GraphInput, module, pattern string) (name string, inputs []string, err error) {
	key, err := g.FileKey(pattern)
	inputs = []string{pattern, key}
	if module != "" && module != g.Modules[0] {
		inputs = append(inputs, module)
	}
	return "file-" + stepName(pattern), inputs, err
}

// stepName returns the last element of pattern without glob characters.
func stepName(pattern string) string {
	return strings.NewReplacer("*", "", "?", "", "[", "", "]", "").Replace(path.Base(pattern))
}

// copyMatching copies the files that match pattern. It fails if none match.
func copyMatching(from fs.FS, pattern, to string) error {
	names, err := fs.Glob(from, pattern)
	if err != nil {
		return fmt.Errorf("pattern %s: %w", pattern, err)
	}
	if len(names) == 0 {
		return fmt.Errorf("the module has no file %s", pattern)
	}
	for _, name := range names {
		data, err := fs.ReadFile(from, name)
		if err == nil {
			err = os.WriteFile(filepath.Join(to, path.Base(name)), data, 0o755)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
