package build

import (
	"bytes"
	"context"
	"errors"
	"strings"

	"github.com/kluster-project/kluster/internal/base/quickgo"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// manyPackages is the package count at which it pays to build a faster, patched Go compiler first.
// Building that compiler takes as long as compiling 100 Kubernetes packages.
const manyPackages = 500

// patchedCompilerFlags returns the go flags that select a Go compiler patched for speed (see
// package quickgo). It returns nil if that compiler would save no time or fails to build.
func (b *builder) patchedCompilerFlags(ctx context.Context, packages int) []string {
	if packages < manyPackages || quickgo.Disabled() || !b.r.Env.HugePages() {
		return nil
	}
	// Do not call b.step here: it would wait for a job slot while the caller already holds one.
	dir, err := b.cache.Get(ctx, quickgo.Output(b.r.Toolchain), func(dir string) error {
		dirs, err := b.goDirs(ctx)
		if err != nil {
			return err
		}
		if within(dirs.Modules, dirs.Root) {
			return errors.New("go does not support overlays for a toolchain in the module cache")
		}
		return quickgo.Make(dirs.Root, dir, func(args ...string) error { return b.goRun(ctx, dir, nil, args...) })
	})
	if err != nil {
		return nil
	}
	return []string{quickgo.Flag(dir)}
}

// toCompile returns the number of packages that g needs but the Go build cache lacks, or 0 on
// error. As a side effect, it downloads the required Go modules.
func (b *builder) toCompile(ctx context.Context, g *nodeimage.GraphInput, work string, env []string) int {
	var stale nodeimage.Counter
	cmd := b.goCommand(ctx, g, work, env, append([]string{"list", "-deps", "-f", "{{if .Stale}}.{{end}}"}, g.BuildFlags()...))
	cmd.Env = append(cmd.Env, quickgo.ManyDownloads)
	cmd.Stdout = &stale
	if nodeimage.RunCommand(ctx, cmd, moduleProxy) != nil {
		return 0
	}
	return int(stale.N / 2) // go list printed two bytes (".\n") per stale package
}

// packageLog counts the packages that "go build -v" prints, and keeps all other output.
type packageLog struct {
	nodeimage.Tail
	missing, done int
	progress      func(done float64)
	rest          []byte // incomplete last line
}

func (l *packageLog) Write(p []byte) (int, error) {
	lines := bytes.SplitAfter(append(l.rest, p...), []byte("\n"))
	l.rest = bytes.Clone(lines[len(lines)-1])
	for _, line := range lines[:len(lines)-1] {
		if bytes.ContainsAny(line, " :") {
			_, _ = l.Tail.Write(line) // never fails
			continue
		}
		if l.done++; l.missing > 0 {
			l.progress(float64(l.done) / float64(l.missing))
		}
	}
	return len(p), nil
}

func (l *packageLog) String() string {
	return strings.TrimSpace(l.Tail.String() + "\n" + string(l.rest))
}
