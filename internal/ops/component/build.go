package component

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	goruntime "runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/kubeversion"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// Build holds the settings for compiling Go packages.
type Build struct {
	// Arch is the nodes' architecture.
	Arch string
	// Kubernetes is the cluster's version.
	Kubernetes string
	// Race enables the race detector. Debug disables optimizations and inlining.
	Race, Debug bool
}

// compile builds the Go main package at s.Path, using the go.mod of that package's module.
func (b Build) compile(ctx context.Context, s Source, out string, reporter status.Reporter) (err error) {
	step := reporter.Step("Building "+s.Name, 0)
	defer func() { step.End(err) }()
	graph, err := graphOf(s.Name)
	if err != nil {
		return err
	}
	args, ldflags := []string{"build", "-o", out}, b.stamp(ctx, graph, s.Path)
	if b.Debug {
		args = append(args, "-gcflags=all=-N -l")
	}
	if b.Race {
		args = append(args, "-race")
	}
	if b.usesC(graph) {
		if (goruntime.GOOS != "linux" || goruntime.GOARCH != b.Arch) && os.Getenv("CC") == "" {
			return cluster.PreconditionError(fmt.Errorf("building %s requires a C compiler for linux/%s", s.Name, b.Arch),
				"set CC to a cross compiler, or build the binary in a container and pass its path")
		}
		// Link statically: the node's libc may be older than the host's, and pod images have none.
		ldflags = append(ldflags, "-linkmode=external", "-extldflags=-static")
	}
	_, err = b.goCommand(ctx, s.Path, graph, append(args, "-ldflags="+strings.Join(ldflags, " "), ".")...)
	if failed, ok := errors.AsType[*goError](err); ok {
		return failure.New(fmt.Sprintf("building %s from %s failed", s.Name, s.Path), failure.Output(failed.output), failure.Exit(failure.CodeBuild))
	}
	return err
}

// graphOf returns the Go build settings (tags, cgo, version variables) that node image builds use
// for a component. It returns the zero value for an unknown component.
func graphOf(name string) (nodeimage.Graph, error) {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return nodeimage.Graph{}, err
	}
	if c := catalog.Component(name); c != nil {
		if i := slices.IndexFunc(catalog.Graphs, func(g nodeimage.Graph) bool { return g.Name == c.Graph }); i >= 0 {
			return catalog.Graphs[i], nil
		}
	}
	return nodeimage.Graph{}, nil
}

func (b Build) usesC(graph nodeimage.Graph) bool { return graph.CGO || b.Race }

// stamp returns the linker flags that set the binary's version from its git tags.
func (b Build) stamp(ctx context.Context, graph nodeimage.Graph, dir string) (flags []string) {
	out, _ := exec.CommandContext(ctx, "git", "-C", dir, "describe", "--tags", "--match=v*", "--abbrev=14", "--dirty").Output() // empty if there is no tag
	described, dirty := strings.CutSuffix(strings.TrimSpace(string(out)), "-dirty")
	version := nodeimage.DescribedVersion(described, dirty)
	if version == "" && graph.Staging && b.Kubernetes != "" {
		version = b.untaggedVersion(ctx, graph, dir) + "+local" // kubeadm and the e2e suite reject v0.0.0
	}
	if version == "" {
		return nil
	}
	major, minor, _ := strings.Cut(semver.MajorMinor(version)[1:], ".")
	expand := strings.NewReplacer("{version}", version, "{number}", version[1:], "{major}", major, "{minor}", minor)
	for _, name := range slices.Sorted(maps.Keys(graph.Stamp)) {
		if value := expand.Replace(graph.Stamp[name]); value != graph.Stamp[name] {
			flags = append(flags, "-X="+name+"="+value)
		}
	}
	return flags
}

// untaggedVersion returns the version for Kubernetes source that has no version tags. It is the cluster's,
// unless the source declares another minor version.
func (b Build) untaggedVersion(ctx context.Context, graph nodeimage.Graph, dir string) string {
	found, err := b.goCommand(ctx, dir, graph, "list", "-find", "-f", "{{.Dir}}", kubeversion.Package)
	if err != nil { // without that package, nothing reads the version
		return b.Kubernetes
	}
	minor := kubeversion.DeclaredIn(strings.TrimSpace(string(found)))
	if minor == "" || minor == semver.MajorMinor(b.Kubernetes) {
		return b.Kubernetes
	}
	return minor + ".0"
}

// goError is a failure that the go command reported.
type goError struct{ output string }

func (e *goError) Error() string { return e.output }

// goCommand runs a go subcommand for the nodes' platform, and returns its output.
func (b Build) goCommand(ctx context.Context, dir string, graph nodeimage.Graph, args ...string) ([]byte, error) {
	cgo, tags := "0", graph.Tags
	if b.usesC(graph) {
		cgo, tags = "1", slices.Concat(tags, []string{"netgo", "osusergo"})
	}
	if len(tags) > 0 {
		args = slices.Insert(args, 1, "-tags="+strings.Join(tags, ","))
	}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Stderr, cmd.WaitDelay = dir, &stderr, time.Second
	cmd.Env = append(cmd.Environ(), "GOOS=linux", "GOARCH="+b.Arch, "CGO_ENABLED="+cgo)
	out, err := cmd.Output()
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case errors.Is(err, exec.ErrNotFound):
		return nil, cluster.PreconditionError(errors.New("building from source requires Go"), "install it from https://go.dev/dl, or pass a Linux binary")
	case errors.As(err, new(*exec.ExitError)):
		return out, &goError{strings.TrimSpace(stderr.String())}
	}
	return out, err
}
