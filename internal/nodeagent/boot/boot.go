// Package boot prepares a node for systemd. systemd, the container runtime and the kubelet expect a
// real machine, but a node is a container. Its cgroups are read-only, it shares its machine-id with
// other nodes, and pods cannot reach its DNS server. The Steps variable lists the fixes. The Run
// function applies them on every boot and is idempotent.
package boot

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Step is one setup task that runs when a node boots.
type Step struct {
	Name string
	// Why describes what goes wrong without the step.
	Why string
	// Required is true if a failure of the step aborts the boot. Failures of other steps are only
	// logged, since the node still works for most uses.
	Required bool
	// When, if not nil, reports whether this machine needs the step.
	When func(*Machine) bool
	Run  func(context.Context, *Machine) error
}

// Machine is the node being prepared.
type Machine struct {
	// Root is the prefix of every path: "" on a node, a temporary directory in tests.
	Root   string
	Kernel Kernel
	Node   nodespec.Node
	// Getenv reads the container's environment.
	Getenv func(string) string
	Log    *slog.Logger
}

// Kernel abstracts the system calls and commands that steps use, other than file I/O.
type Kernel interface {
	Mount(source, target, fstype string, flags uintptr, data string) error
	Unmount(target string) error
	// FilesystemType returns the magic number of the file system that contains path.
	FilesystemType(path string) (int64, error)
	// MaxOpenFiles returns the hard limit on open files.
	MaxOpenFiles() (uint64, error)
	// DefaultRoute and LinkSubnets are the functions of package hostnet.
	DefaultRoute() (hostnet.Route, error)
	LinkSubnets() (map[string][]netip.Prefix, error)
	// Output runs a command with the given stdin and returns its stdout. The error includes its
	// stderr.
	Output(ctx context.Context, stdin, name string, args ...string) (string, error)
}

// stepTimeout aborts a step whose command hangs. Steps normally take under a second.
const stepTimeout = 20 * time.Second

// Run runs the steps in order. It stops at the first required step that fails.
func Run(ctx context.Context, m *Machine, steps []Step) error {
	for _, step := range steps {
		if step.When != nil && !step.When(m) {
			continue
		}
		if err := runStep(ctx, m, step); err != nil {
			if step.Required {
				return fmt.Errorf("preparing the node: %s: %w", step.Name, err)
			}
			m.Log.Warn("optional boot step failed", "step", step.Name, "consequence", step.Why, "error", err)
		}
	}
	return nil
}

func runStep(ctx context.Context, m *Machine, step Step) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	start := time.Now()
	err := step.Run(ctx, m)
	m.record(step.Name, start, err)
	return err
}

func (m *Machine) path(p string) string { return filepath.Join("/", m.Root, p) }

// readOrEmpty returns the content of a file, or "" if it cannot be read.
func (m *Machine) readOrEmpty(path string) string {
	data, _ := os.ReadFile(m.path(path))
	return string(data)
}
