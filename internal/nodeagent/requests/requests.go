// Package requests answers the typed requests of package agentapi, such as the steps of a reset or a
// swap. It decides nothing: the CLI does, from what all nodes report.
package requests

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Node is the node that the agent runs in. Tests replace its parts.
type Node struct {
	Conf    nodespec.Node
	Runtime cri.Runtime
	// Root is prepended to all paths.
	Root   string
	Signal func(pid int, signal syscall.Signal) error
	// Run runs a command, and returns its output.
	Run func(ctx context.Context, args ...string) (string, error)

	// ownsBuild is true once this process has begun a BuildTransaction.
	ownsBuild bool
}

// New returns the real node.
func New(conf nodespec.Node) (*Node, error) {
	runtime, err := cri.Get(conf.Runtime)
	return &Node{Conf: conf, Runtime: runtime, Signal: syscall.Kill, Run: run}, err
}

func run(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.WaitDelay = time.Second // a child of a killed local build may keep its output open
	out, err := cmd.CombinedOutput()
	text := strings.TrimSpace(string(out))
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", filepath.Base(args[0]), err, text[max(0, len(text)-300):])
	}
	return text, nil
}

func (n *Node) path(parts ...string) string { return n.Root + filepath.Join(parts...) }

func (n *Node) exists(parts ...string) bool { return files.Exists(n.path(parts...)) }

// text returns a file's content, or "" if it cannot be read.
func (n *Node) text(parts ...string) string {
	data, _ := os.ReadFile(n.path(parts...))
	return strings.TrimSpace(string(data))
}

// glob returns the matching paths, without n.Root.
func (n *Node) glob(patterns ...string) []string {
	var all []string
	for _, pattern := range patterns {
		found, _ := filepath.Glob(n.path(pattern)) // the patterns are valid
		for _, match := range found {
			all = append(all, strings.TrimPrefix(match, n.Root))
		}
	}
	return all
}

// names returns the names of a directory's entries.
func (n *Node) names(dir string) []string { return xslices.Map(n.glob(dir+"/*"), filepath.Base) }

func (n *Node) systemctl(ctx context.Context, args ...string) error {
	_, err := n.Run(ctx, append([]string{"systemctl"}, args...)...)
	return err
}

const pollInterval = 50 * time.Millisecond

// await reports whether a condition came true within a time limit.
func await(ctx context.Context, limit time.Duration, isDone func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	ask := func(context.Context) (bool, error) { return isDone(), nil }
	return wait.Poll(ctx, wait.Doubling(time.Millisecond, pollInterval), ask) == nil
}
