package build

import (
	"bytes"
	"context"
	"errors"
	"strings"

	"github.com/kluster-project/kluster/internal/quickgo"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// manyPackages is from how many packages to compile on a compiler of our own pays: it
// takes as long as 100 of Kubernetes' packages.
const manyPackages = 500

// quickerTools are the arguments by which go compiles with the compiler of our own; none
// where that does not pay or cannot be made: go's own does the same, only slower.
func (b *builder) quickerTools(ctx context.Context, packages int) []string {
	if packages < manyPackages || quickgo.Disabled() || !b.r.Env.HugePages() {
		return nil
	}
	// No step of its own: it is made within that of the graph.
	dir, err := b.cache.Get(ctx, quickgo.Output(b.r.Toolchain), func(dir string) error {
		dirs, err := b.goFolders(ctx)
		if err != nil {
			return err
		}
		if within(dirs.Modules, dirs.Root) {
			return errors.New("go refuses overlays for a toolchain in the module cache")
		}
		return quickgo.Make(dirs.Root, dir, func(args ...string) error { return b.goRun(ctx, dir, nil, args...) })
	})
	if err != nil {
		return nil
	}
	return []string{quickgo.Flag(dir)}
}

// toCompile asks go how many packages of a graph its cache lacks; 0 if it does not say. Go
// downloads the graph's modules for that.
func (b *builder) toCompile(ctx context.Context, g *nodeimage.GraphInput, work string, env []string) int {
	var stale nodeimage.Counter
	cmd := b.goCommand(ctx, g, work, env, append([]string{"list", "-deps", "-f", "{{if .Stale}}.{{end}}"}, g.BuildFlags()...))
	cmd.Env = append(cmd.Env, quickgo.ManyDownloads)
	cmd.Stdout = &stale
	if nodeimage.RunCommand(ctx, cmd, moduleProxy) != nil {
		return 0
	}
	return int(stale.N / 2) // a dot and a new line each
}

// packageLog counts the packages that "go build -v" names, and keeps what else it says.
type packageLog struct {
	nodeimage.Tail
	missing, done int
	tell          func(done float64)
	rest          []byte // of a line that has not ended
}

func (l *packageLog) Write(p []byte) (int, error) {
	lines := bytes.SplitAfter(append(l.rest, p...), []byte("\n"))
	l.rest = bytes.Clone(lines[len(lines)-1])
	for _, line := range lines[:len(lines)-1] {
		if bytes.ContainsAny(line, " :") {
			_, _ = l.Tail.Write(line) // which never fails
			continue
		}
		if l.done++; l.missing > 0 {
			l.tell(float64(l.done) / float64(l.missing))
		}
	}
	return len(p), nil
}

func (l *packageLog) String() string {
	return strings.TrimSpace(l.Tail.String() + "\n" + string(l.rest))
}
