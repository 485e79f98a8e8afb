package build

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/tarstream"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// inSandbox compiles the C and cgo binaries in a container with the same Debian release as a node.
func (s *sourceBuilder) inSandbox(ctx context.Context, p *parts, builder root) error {
	image, err := s.sandboxImage(builder.layer)
	if err != nil {
		return err
	}
	if err := s.compileGraphs(ctx, p, image); err != nil {
		return err
	}
	for i := range s.r.Programs {
		if prog := &s.r.Programs[i]; prog.Kind == nodeimage.KindC {
			dir, err := s.cBuild(ctx, prog, image)
			if err != nil {
				return err
			}
			setPart(p, p.outputs, binaryKey(prog), dir)
		}
	}
	return nil
}

// buildInSandbox is a script that runs a command in /src. It mounts a disposable overlay on the
// host's Go build cache, so that compiled packages are reused.
const buildInSandbox = `mkdir -p /out /own/new /own/work /tmp/go-build
mount -t overlay -o lowerdir=/cache,upperdir=/own/new,workdir=/own/work overlay /tmp/go-build || true
cd /src
exec "$@"`

// sandboxBuild runs go build in the builder container, with the host's toolchain, module cache and
// build cache. Nothing is downloaded in the container.
func (s *sourceBuilder) sandboxBuild(ctx context.Context, g *nodeimage.GraphInput, image v1.Image, dir string) error {
	if err := requireLinux("compiling " + g.Name + " with cgo"); err != nil {
		return err
	}
	work, cleanup, err := workDir(g, s.cache)
	if err != nil {
		return err
	}
	defer cleanup()
	if err := s.goRun(ctx, work, nil, "mod", "download"); err != nil {
		return err
	}
	dirs, err := s.goDirs(ctx)
	if err != nil {
		return err
	}
	mounts, err := gorootMounts(dirs.Root)
	if err != nil {
		return fmt.Errorf("reading GOROOT: %w", err)
	}
	maps.Copy(mounts, map[string]string{dirs.Modules: "/modules", dirs.Cache: "/cache", work: "/src"})
	args := append([]string{sandboxGoroot + "/bin/go", "build", "-o", "/out/"}, g.BuildFlags()...)
	return s.compileInSandbox(ctx, dir, SandboxRun{
		Name: "build-" + g.Name, Image: image,
		Args: append([]string{"sh", "-ec", buildInSandbox, "sh"}, append(args, g.Packages...)...),
		Env: []string{
			"CGO_ENABLED=1", "GOOS=linux", "GOARCH=" + s.r.Arch, "GOTOOLCHAIN=local", "GOFLAGS=", "GOPROXY=off", "GOSUMDB=off",
			"GOMODCACHE=/modules", "GOCACHE=/tmp/go-build", "HOME=/root", "PATH=" + nodePath,
		},
		Mounts: mounts, System: true, Volumes: []string{"/own"},
	})
}

const sandboxGoroot = "/usr/local/go"

// gorootMounts returns the mounts that provide a complete GOROOT in the sandbox. Linux
// distributions replace parts of GOROOT with symlinks. The target of each symlink is therefore
// mounted too, so that the symlink resolves in the sandbox.
func gorootMounts(goroot string) (map[string]string, error) {
	goroot, err := filepath.EvalSymlinks(goroot)
	if err != nil {
		return nil, err
	}
	mounts := map[string]string{goroot: sandboxGoroot}
	return mounts, fs.WalkDir(os.DirFS(goroot), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.Type() != fs.ModeSymlink {
			return err
		}
		link := filepath.Join(goroot, name)
		target, err := filepath.EvalSymlinks(link)
		if errors.Is(err, fs.ErrNotExist) {
			return nil // an optional package, such as the documentation, is not installed
		} else if err != nil {
			return err
		}
		at, err := os.Readlink(link)
		if !path.IsAbs(at) {
			at = path.Join(sandboxGoroot, path.Dir(name), at)
		}
		if target != goroot && !within(sandboxGoroot, at) {
			mounts[target] = at
		}
		return err
	})
}

func within(dir, name string) bool {
	rel, err := filepath.Rel(dir, name)
	return err == nil && filepath.IsLocal(rel)
}

// cBuild statically compiles a C file or a directory of C files.
func (s *sourceBuilder) cBuild(ctx context.Context, prog *nodeimage.Program, image v1.Image) (string, error) {
	g := s.r.Graph(prog.Graph)
	key, err := g.FileKey(prog.File)
	if err != nil {
		return "", err
	}
	inputs := struct{ Name, Version, File, Key, Arch, Image string }{prog.Name, prog.Version, prog.File, key, s.r.Arch, nodeimage.BuilderRoot}
	return s.step(ctx, "build-"+prog.Name, inputs, func(dir string) error {
		module, err := s.moduleDir(ctx, g, g.Modules[0])
		if err != nil {
			return err
		}
		source := filepath.Join(module, filepath.Dir(prog.File))
		return s.compileInSandbox(ctx, dir, SandboxRun{
			Name: "build-" + prog.Name, Image: image,
			Args: []string{
				"sh", "-ec", `mkdir -p /out; cd /src; exec gcc -Os -Wall -Werror -static -s -DVERSION="$1" -o "/out/$2" $3`,
				"sh", "v" + prog.Version + "-kluster", prog.Name, cFiles(prog.File),
			},
			Env:    []string{"PATH=" + nodePath},
			Mounts: map[string]string{source: "/src"},
		})
	})
}

// cFiles returns a shell pattern for a C component's source files, relative to their directory.
func cFiles(file string) string {
	if strings.HasSuffix(file, "/") {
		return "*.c"
	}
	return path.Base(file)
}

// compileInSandbox runs a command in the builder container and copies the files in /out to dir.
func (s *sourceBuilder) compileInSandbox(ctx context.Context, dir string, run SandboxRun) error {
	return s.sandboxRun(ctx, run, "/out", func(r io.Reader) error {
		return tarstream.Drain(r, func(h *tar.Header, r io.Reader) error {
			if h.Typeflag != tar.TypeReg {
				return nil
			}
			return writeFile(filepath.Join(dir, path.Base(h.Name)), r)
		})
	})
}
