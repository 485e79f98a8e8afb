// Package podagent implements "kluster-node pod". It gives a pod the features of a Docker
// container: a persistent root file system, static addresses on a network shared with its peers,
// and a cgroup namespace. It also replaces the container engine's API for running and canceling
// commands, copying files and reporting resource usage.
package podagent

import (
	"context"
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// commands maps each subcommand to its minimum argument count and implementation.
var commands = map[string]struct {
	args int
	run  func(ctx context.Context, args []string) error
}{
	"init":   {0, func(context.Context, []string) error { return start() }},
	"peers":  {1, func(ctx context.Context, a []string) error { return followPeers(ctx, a[0]) }},
	"ready":  {0, func(context.Context, []string) error { return nil }},
	"exec":   {4, func(_ context.Context, a []string) error { return execIn(a[0], a[1], a[2:]) }},
	"cancel": {1, func(ctx context.Context, a []string) error { return cancel(ctx, a[0]) }},
	"crash":  {0, func(context.Context, []string) error { return crash() }},
	"pack":   {2, func(_ context.Context, a []string) error { return pack(os.Stdout, a[0], a[1:]) }},
	"unpack": {1, func(_ context.Context, a []string) error { return unpack(os.Stdin, a[0], nil) }},
	"use":    {0, func(context.Context, []string) error { return printUsage(os.Stdout) }},
}

// Main runs a subcommand and returns its exit status.
func Main(ctx context.Context, args []string) int {
	err := run(ctx, args)
	if err == nil {
		return 0
	}
	fmt.Fprintln(os.Stderr, err)
	return failure.Code(err)
}

func run(ctx context.Context, args []string) error {
	if len(args) == 0 || commands[args[0]].run == nil || len(args) <= commands[args[0]].args {
		return fmt.Errorf("usage: kluster-node pod %s", strings.Join(slices.Sorted(maps.Keys(commands)), " | "))
	}
	// Namespaces and capabilities are per thread, so stay on the thread that will call exec.
	runtime.LockOSThread()
	// Kubernetes allows execs as soon as the container starts, so wait until "pod init" has switched
	// to the node's root file system.
	for args[0] != "init" && !files.Exists(nodespec.PodFile) {
		if !wait.For(ctx, pollInterval) {
			return context.Cause(ctx)
		}
	}
	return commands[args[0]].run(ctx, args[1:])
}

const pollInterval = 20 * time.Millisecond
