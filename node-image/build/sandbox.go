package build

import (
	"archive/tar"
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// Sandbox runs commands in a disposable container.
type Sandbox interface {
	// Run creates a container from run.Image, runs run.Args in it as root and writes the outputs.
	// It always removes the container. A non-zero exit status is returned as an error that includes
	// the tail of the command's output.
	Run(ctx context.Context, run SandboxRun) error
}

// SandboxRun describes a command to run in a Sandbox.
type SandboxRun struct {
	Name  string // display name, such as "build-runc"
	Image v1.Image
	Args  []string // full command line; the image's entrypoint is ignored
	Env   []string // "K=V"
	// Mounts maps host directories to the paths at which they are mounted read-only.
	Mounts map[string]string
	// Inputs maps directories in the container to functions that write a tar stream. Each stream is
	// unpacked in its directory before the command runs. Unlike Mounts, Inputs also works with a
	// remote container engine.
	Inputs map[string]func(io.Writer) error
	// Stdout receives the command's standard output. It may be nil.
	Stdout io.Writer
	// Volumes lists paths to mount as volumes. Use one for an overlayfs upper directory, which cannot
	// be stored on another overlay. These paths may also appear in Outputs.
	Volumes []string
	// System, if true, allows the command to mount file systems and start containers.
	System bool
	// Outputs maps paths in the container to writers. If the command succeeds, each path is written as
	// a tar stream. Entry names start with the path's last element ("/out" -> "out/x").
	Outputs map[string]io.Writer
	// KeepOwners preserves file ownership in Outputs. It requires GNU tar in Image.
	KeepOwners bool
}

// inputDir is where inputFiles appear in the sandbox.
const inputDir = "/kluster-input"

// inputFiles returns a value for SandboxRun.Inputs that copies host files into the container. Its
// argument maps each destination, relative to inputDir, to a host path.
func inputFiles(files map[string]string) map[string]func(io.Writer) error {
	return map[string]func(io.Writer) error{inputDir: tarOf(func(w *layerWriter) {
		for _, name := range slices.Sorted(maps.Keys(files)) {
			w.hostFile(name, tar.Header{Mode: 0o755}, files[name])
		}
	})}
}

var errNoSandbox = errors.New("no build sandbox is configured")

// runOn runs a command in a sandbox whose root file system consists of layers.
func (j *job) runOn(ctx context.Context, layers []*fileLayer, run SandboxRun) error {
	if j.opts.Sandbox == nil {
		return errNoSandbox
	}
	img, err := j.sandboxImage(layers...)
	if err != nil {
		return err
	}
	run.Image, run.Env = img, append(run.Env, "PATH="+nodePath)
	return j.opts.Sandbox.Run(ctx, run)
}

// sandboxImage returns an image that names its platform, because the containerd image store unpacks
// only the images for its own.
func (j *job) sandboxImage(layers ...*fileLayer) (v1.Image, error) {
	img, err := plainImage(layers...)
	if err != nil {
		return nil, err
	}
	config, err := img.ConfigFile()
	if err != nil {
		return nil, err
	}
	config.OS, config.Architecture = "linux", j.r.Arch
	return mutate.ConfigFile(img, config)
}

func plainImage(layers ...*fileLayer) (v1.Image, error) {
	var add []v1.Layer
	for _, l := range layers {
		add = append(add, l)
	}
	return mutate.AppendLayers(ociImage(), add...)
}

// sandboxRun runs a command in the sandbox and passes the contents of path to the callback as a tar
// stream.
func (j *job) sandboxRun(ctx context.Context, run SandboxRun, path string, take func(io.Reader) error) error {
	if j.opts.Sandbox == nil {
		return errNoSandbox
	}
	r, w := io.Pipe()
	run.Outputs = map[string]io.Writer{path: w}
	taken := make(chan error, 1)
	go func() {
		err := take(r)
		if err == nil {
			_, err = io.Copy(io.Discard, r) // the padding after the archive
		}
		r.CloseWithError(err)
		taken <- err
	}()
	err := j.opts.Sandbox.Run(ctx, run)
	w.CloseWithError(err)
	takeErr := <-taken
	if err != nil {
		return err
	}
	return takeErr
}

const nodePath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

func ociImage() v1.Image {
	return mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
}
