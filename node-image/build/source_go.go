package build

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/failure"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

const moduleProxy = "the Go module proxy"

// goBuildInputs is the cache key of one "go build" run.
type goBuildInputs struct {
	Graph    nodeimage.GraphInput
	Go, Arch string
	OS       string `json:",omitempty"`
}

func (s *sourceBuilder) inputsOf(g nodeimage.GraphInput) goBuildInputs {
	return goBuildInputs{g, s.r.Toolchain, s.r.Arch, s.r.OS}
}

// goBuild compiles g.Packages and returns the directory that holds the binaries. If they need cgo,
// it compiles them in a container of the given image.
func (s *sourceBuilder) goBuild(ctx context.Context, g *nodeimage.GraphInput, builder v1.Image) (string, error) {
	return s.step(ctx, "build-"+g.Name, s.inputsOf(*g), func(dir string) error {
		if g.CGO {
			return s.sandboxBuild(ctx, g, builder, dir)
		}
		work, cleanup, err := workDir(g, s.cache)
		if err != nil {
			return err
		}
		defer cleanup()
		flags, err := s.overlayFlags(ctx, g, work)
		if err != nil {
			return err
		}
		return s.goCompile(ctx, "build-"+g.Name, g, work, append([]string{"build", "-o", dir + "/"}, flags...)...)
	})
}

// goCompile runs go with args, followed by g's build flags and packages. It reports progress under
// the given step name.
func (s *sourceBuilder) goCompile(ctx context.Context, step string, g *nodeimage.GraphInput, work string, args ...string) error {
	env, err := s.goEnv(ctx, s.r.Toolchain)
	if err != nil {
		return err
	}
	missing := s.toCompile(ctx, g, work, env)
	cmd := s.goCommand(ctx, g, work, env, slices.Concat(args, []string{"-v"}, g.BuildFlags()))
	cmd.Stderr = &packageLog{missing: missing, progress: func(done float64) { s.stepTimer.part(step, done) }}
	err = s.runGo(ctx, cmd)
	if err != nil || g.Tree == nil {
		return err
	}
	return g.Tree.Unchanged(ctx)
}

// goCommand returns the command "go ARGS PACKAGES" for the target OS and architecture.
func (s *sourceBuilder) goCommand(ctx context.Context, g *nodeimage.GraphInput, work string, env, args []string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, s.r.Env.Go, append(args, g.Packages...)...)
	cmd.Dir = work
	cmd.Env = append(slices.Clone(env), "CGO_ENABLED=0", "GOOS="+cmp.Or(s.r.OS, "linux"), "GOARCH="+s.r.Arch)
	if g.Tree != nil {
		cmd.Env = append(cmd.Env, "GOWORK=") // a checkout's vendor directory requires its go.work
	} else {
		cmd.Env = append(cmd.Env, "GOTMPDIR="+work) // if go is killed, its temp files are still cleaned up
	}
	return cmd
}

// workDir returns the directory in which to run go, and a cleanup function. The directory is the
// user's Kubernetes checkout if there is one, or else a temporary directory with g's go.mod.
func workDir(g *nodeimage.GraphInput, c *cache.Store) (string, func(), error) {
	if g.Tree != nil {
		return g.Tree.Dir, func() {}, nil
	}
	dir, err := os.MkdirTemp(filepath.Join(c.Dir, "tmp"), "mod-")
	if err != nil {
		return "", nil, cache.DiskError(err)
	}
	cleanup := func() { os.RemoveAll(dir) }
	if err := g.WriteModule(dir); err != nil {
		cleanup()
		return "", nil, cache.DiskError(err)
	}
	return dir, cleanup, nil
}

// moduleDir downloads a Go module, verifies it against g's go.sum and returns its directory.
func (s *sourceBuilder) moduleDir(ctx context.Context, g *nodeimage.GraphInput, module string) (string, error) {
	if g.Tree != nil {
		return g.Tree.Dir, nil
	}
	work, cleanup, err := workDir(g, s.cache)
	if err != nil {
		return "", err
	}
	defer cleanup()
	// Read the Go version from go.mod. b.r.Toolchain is set only for builds that compile code.
	need, err := requiredGo(*g)
	if err != nil {
		return "", err
	}
	if err := s.goRunWith(ctx, need, work, nil, "mod", "download", module); err != nil {
		return "", err
	}
	var out nodeimage.Tail
	err = s.goRunWith(ctx, need, work, &out, "list", "-mod=readonly", "-m", "-f", "{{.Dir}}", module)
	return out.String(), err
}

// goRun runs a go command with the Go version selected for this build.
func (s *sourceBuilder) goRun(ctx context.Context, dir string, stdout io.Writer, args ...string) error {
	return s.goRunWith(ctx, s.r.Toolchain, dir, stdout, args...)
}

// goRunWith runs a go command that needs at least the given Go version.
func (s *sourceBuilder) goRunWith(ctx context.Context, need, dir string, stdout io.Writer, args ...string) error {
	env, err := s.goEnv(ctx, need)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, s.r.Env.Go, args...)
	cmd.Dir, cmd.Env, cmd.Stdout = dir, env, stdout
	return s.runGo(ctx, cmd)
}

// runGo runs a go command that may download modules.
func (s *sourceBuilder) runGo(ctx context.Context, cmd *exec.Cmd) error {
	err := nodeimage.RunCommand(ctx, cmd, moduleProxy)
	if network, ok := errors.AsType[*download.NetworkError](err); ok && s.opts.Offline {
		return failure.With(fmt.Errorf("offline mode forbids downloading the missing Go modules: %w", network.Err),
			failure.Exit(nodeimage.ExitUnfit), failure.Hint(offlineHint))
	}
	return err
}

const offlineHint = "run again without --offline and KLUSTER_OFFLINE, or run 'kluster bundle load FILE'"

// goDirs holds the paths of the Go toolchain, module cache and build cache.
type goDirs struct {
	Root    string `json:"GOROOT"`
	Modules string `json:"GOMODCACHE"`
	Cache   string `json:"GOCACHE"`
}

func (s *sourceBuilder) goDirs(ctx context.Context) (f goDirs, err error) {
	var out nodeimage.Tail
	if err := s.goRun(ctx, os.TempDir(), &out, "env", "-json", "GOROOT", "GOMODCACHE", "GOCACHE"); err != nil {
		return f, err
	}
	if err := json.Unmarshal([]byte(out.String()), &f); err != nil {
		return f, fmt.Errorf("parsing 'go env' output: %w", err)
	}
	return f, os.MkdirAll(f.Cache, 0o777) // go creates it only when it first compiles
}
