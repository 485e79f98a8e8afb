package build

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// Sandbox runs programs in a throw-away machine.
type Sandbox interface {
	// Run makes a machine with run.Image as its root file system, runs
	// run.Args in it as root, hands out the outputs, and removes the machine,
	// also on errors. A program that ends with another code than 0 is an error
	// that holds the end of what it wrote.
	Run(ctx context.Context, run SandboxRun) error
}

// SandboxRun is a program to run in a Sandbox.
type SandboxRun struct {
	Name  string // for people, "build-runc"
	Image v1.Image
	Args  []string // the whole command; the image's own entry point is not used
	Env   []string // "K=V"
	// Mounts are host folders to see read-only, host path -> path.
	Mounts map[string]string
	// Inputs write tar streams that are unpacked before the command runs, by directory. Unlike
	// Mounts they also work with a remote engine.
	Inputs map[string]func(io.Writer) error
	// Stdout receives the command's standard output. It may be nil.
	Stdout io.Writer
	// Volumes are paths that need a real file system (overlay's upper layers
	// cannot lie on another overlay); what they hold can be an output.
	Volumes []string
	// System: the program mounts file systems and starts containers.
	System bool
	// Outputs receive, after success, a tar stream of a file or folder; names
	// in it begin with the last element of the path ("/out" -> "out/x").
	Outputs map[string]io.Writer
}

// inputDir is where inputFiles appear in the sandbox.
const inputDir = "/kluster-input"

// inputFiles returns Inputs with host files, by their path below inputDir.
func inputFiles(files map[string]string) map[string]func(io.Writer) error {
	return map[string]func(io.Writer) error{inputDir: tarOf(func(w *layerWriter) {
		for _, name := range slices.Sorted(maps.Keys(files)) {
			w.hostFile(name, 0o755, files[name])
		}
	})}
}

// runOn runs a command on a root file system of layers.
func (b *builder) runOn(ctx context.Context, layers []*fileLayer, run SandboxRun) error {
	if b.opts.Sandbox == nil {
		return errors.New("no sandbox to build in")
	}
	img, err := plainImage(layers...)
	if err != nil {
		return err
	}
	run.Image, run.Env = img, append(run.Env, "PATH="+nodePath)
	return b.opts.Sandbox.Run(ctx, run)
}
