package harness

import (
	"archive/tar"
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// ProgramImage compiles a main package and builds an image named ref from it. The source may import
// only the standard library. ProgramImage writes the image to dir in "docker save" format and
// returns the archive's path.
func ProgramImage(ctx context.Context, dir, ref, source string) (string, error) {
	bin, err := Compile(ctx, dir, source)
	if err != nil {
		return "", err
	}
	return Image{Ref: ref, Files: map[string][]byte{Entrypoint: bin}}.Save(dir)
}

// Entrypoint is the file that an Image runs.
const Entrypoint = "program"

// Image is a container image. Its ID does not depend on Ref.
type Image struct {
	Ref string
	// Files maps relative paths to their content.
	Files map[string][]byte
	// Links maps the relative paths of symlinks to their targets.
	Links map[string]string
	// Volumes holds the paths of its VOLUME instructions.
	Volumes map[string]struct{}
}

// Save writes the image to dir in "docker save" format, and returns the archive's path.
func (i Image) Save(dir string) (string, error) {
	tag, img, err := i.build()
	if err != nil {
		return "", err
	}
	archive := filepath.Join(dir, "image.tar")
	return archive, tarball.WriteToFile(archive, tag, img)
}

// Push uploads the image to a registry that needs no credentials.
func (i Image) Push(ctx context.Context) error {
	tag, img, err := i.build()
	if err != nil {
		return err
	}
	return remote.Write(tag, img, remote.WithContext(ctx))
}

func (i Image) build() (name.Tag, v1.Image, error) {
	tag, err := name.NewTag(i.Ref)
	if err != nil {
		return tag, nil, err
	}
	layer, err := layerOf(i.Files, i.Links)
	if err != nil {
		return tag, nil, err
	}
	img, err := mutate.AppendLayers(empty.Image, layer)
	if err != nil {
		return tag, nil, err
	}
	cfg, err := img.ConfigFile()
	if err != nil {
		return tag, nil, err
	}
	cfg = cfg.DeepCopy()
	cfg.OS, cfg.Architecture = "linux", runtime.GOARCH
	cfg.Config.Entrypoint = []string{"/" + Entrypoint}
	cfg.Config.Volumes = i.Volumes
	img, err = mutate.ConfigFile(img, cfg)
	return tag, img, err
}

// Compile builds a main package in dir, and returns the static binary.
func Compile(ctx context.Context, dir, source string) ([]byte, error) {
	if err := os.WriteFile(filepath.Join(dir, "main.go"), []byte(source), 0o644); err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-gcflags=all=-dwarf=false", "-o", "program", "main.go")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=", "GOWORK=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("compiling a test binary: %w: %s", err, out)
	}
	return os.ReadFile(filepath.Join(dir, "program"))
}

func layerOf(files map[string][]byte, links map[string]string) (v1.Layer, error) {
	var buf bytes.Buffer
	w := tar.NewWriter(&buf)
	for _, link := range slices.Sorted(maps.Keys(links)) {
		if err := w.WriteHeader(&tar.Header{Name: link, Typeflag: tar.TypeSymlink, Linkname: links[link], Mode: 0o777}); err != nil {
			return nil, err
		}
	}
	for _, file := range slices.Sorted(maps.Keys(files)) {
		if err := w.WriteHeader(&tar.Header{Name: file, Mode: 0o755, Size: int64(len(files[file]))}); err != nil {
			return nil, err
		}
		if _, err := w.Write(files[file]); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(buf.Bytes())), nil
	})
}
