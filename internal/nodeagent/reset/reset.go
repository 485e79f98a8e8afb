// Package reset is the node's half of checkpoints, resets and runtime swaps. It answers the requests of
// package agentapi. It decides nothing: the CLI does, from what all nodes report.
package reset

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/etcd"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Node is the node that the agent runs in. Tests replace its parts.
type Node struct {
	Conf nodespec.Node
	// Root is prepended to all paths.
	Root   string
	Signal func(pid int, signal syscall.Signal) error
	// Run runs a command, and returns its output.
	Run func(ctx context.Context, args ...string) (string, error)
}

// New returns the real node.
func New(conf nodespec.Node) *Node {
	return &Node{Conf: conf, Signal: syscall.Kill, Run: run}
}

func run(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput()
	text := strings.TrimSpace(string(out))
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", filepath.Base(args[0]), err, text[max(0, len(text)-300):])
	}
	return text, nil
}

// Handle runs the operations of a request.
func (n *Node) Handle(ctx context.Context, r agentapi.Request) agentapi.Reply {
	var reply agentapi.Reply
	config, plane, pods := configFiles{n}, controlPlane{n}, podControl{n}
	operations := []struct {
		isSet bool
		run   func() error
	}{
		{r.SaveConfig != "", func() error { return config.save(r.SaveConfig) }},
		{r.KeepConfig != nil, func() error { return config.keep(r.KeepConfig) }},
		{r.SaveEdits, func() (err error) {
			reply.Edits, err = n.saveEdits()
			return err
		}},
		{r.RestoreEdits, func() error { return n.restoreEdits(ctx) }},
		{r.RecordPulls != nil, func() error { return n.recordPulls(ctx, *r.RecordPulls) }},
		{r.FollowSwap != nil, func() error { return config.followSwap(*r.FollowSwap) }},
		{r.FollowSwap != nil, func() error { return n.followImages(ctx, r.FollowSwap.Images) }},
		{r.RepairConfig != nil, func() error { return config.repair(ctx, *r.RepairConfig) }},
		{r.Suspend != nil, func() error { return pods.suspend(ctx, *r.Suspend) }},
		{r.AddTodo != nil || r.DropTodo != nil, func() error { return n.editTodo(r.AddTodo, r.DropTodo) }},
		{r.Etcd != nil, func() (err error) {
			reply.Etcd, err = etcd.Do(ctx, n.Conf.Addrs[0], *r.Etcd)
			return err
		}},
		{r.StageEtcd != nil, func() error { return plane.stageEtcd(ctx, *r.StageEtcd) }},
		{r.SwapEtcd != nil, func() error { return plane.swapEtcd(ctx, r.SwapEtcd.After) }},
		{r.CheckControlPlane, func() error { return plane.check(ctx) }},
		{r.Restart != nil, func() error { return plane.restart(ctx, r.Restart) }},
		{r.Kill != nil, func() error { return pods.kill(ctx, r.Kill) }},
		{r.Forget != nil, func() error { return pods.forget(ctx, *r.Forget) }},
		{r.Hold != nil, func() error { return seeder{n}.hold(r.Hold) }},
		{r.Fill != nil, func() (err error) {
			reply.Filled, err = seeder{n}.fill(ctx, r.Fill)
			return err
		}},
		{r.Unhold != nil, func() error { return seeder{n}.unhold(r.Unhold...) }},
		{r.Release != nil, func() error { return pods.release(ctx, *r.Release) }},
		{r.RestorePulls != nil, func() error { return n.restorePulls(ctx, *r.RestorePulls) }},
		{r.Record != nil, func() error { return n.record(ctx, *r.Record) }},
		{r.CompareFiles != nil, func() (err error) {
			reply.Files, err = ownFiles{n}.compare(ctx, *r.CompareFiles)
			return err
		}},
		{r.FindLostData != nil, func() (err error) {
			reply.LostData, err = n.findLostData(r.FindLostData)
			return err
		}},
		{r.TryPulls != nil, func() (err error) {
			reply.Pulls, err = n.tryPulls(ctx, *r.TryPulls)
			return err
		}},
		{true, func() error { return n.read(ctx, r, &reply) }},
		{r.ClearHistory, n.clearHistory},
	}
	for _, operation := range operations {
		if !operation.isSet {
			continue
		}
		if err := operation.run(); err != nil {
			return agentapi.Reply{Error: err.Error()}
		}
	}
	return reply
}

// read runs the operations that change nothing. Every lease of a pool waits for them, so they overlap.
func (n *Node) read(ctx context.Context, r agentapi.Request, reply *agentapi.Reply) error {
	var group errgroup.Group
	if r.Inspect != nil {
		group.Go(func() (err error) {
			reply.Node, err = n.inspect(ctx, *r.Inspect)
			return err
		})
	}
	if r.Measure != nil {
		group.Go(func() (err error) {
			reply.Measured, err = n.measurePods(ctx, *r.Measure)
			return err
		})
	}
	if r.Volumes != nil {
		group.Go(func() (err error) {
			reply.Volumes, err = n.volumes(*r.Volumes)
			return err
		})
	}
	if r.InspectRuntime != nil {
		group.Go(func() (err error) {
			reply.Runtime, err = n.inspectRuntime(ctx, *r.InspectRuntime)
			return err
		})
	}
	if r.UnusedSettings {
		group.Go(func() (err error) {
			reply.UnusedSettings, err = n.unusedSettings(ctx)
			return err
		})
	}
	if r.PullSetup {
		group.Go(func() (err error) {
			reply.PullSetup, err = n.pullSetup()
			return err
		})
	}
	if r.Images {
		reply.Images, _ = n.imageIDs(ctx) // a broken runtime can still be swapped
	}
	if r.Config {
		reply.Config = configFiles{n}.inspect()
	}
	return group.Wait()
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
	deadline := time.Now().Add(limit)
	for pause := time.Millisecond; !isDone(); pause = min(4*pause, pollInterval) {
		if time.Now().After(deadline) || !wait.For(ctx, pause) {
			return false
		}
	}
	return true
}
