// Package procgroup runs a command so that none of its processes outlives it or the caller.
package procgroup

import (
	"context"
	"os/exec"
	"time"
)

// CleanupTime is the grace period of a user's test command.
const CleanupTime = 30 * time.Second

// Run runs cmd in a process group of its own, and returns when the whole group has exited. The status
// is the command's, or 128+N if signal N killed it.
//
// The group gets the signals that this process receives, and the terminal if it asks for it. When the
// command exits, the processes that it left behind get SIGTERM. They are killed when grace has passed
// since then, or since a signal that ends processes. They are killed at once if ctx is done or this
// process dies.
//
// On Windows, the group is a job object. It shares the console, and so receives Ctrl-C itself. The
// processes that the command left behind are killed at once.
func Run(ctx context.Context, cmd *exec.Cmd, grace time.Duration) (status int, err error) {
	if ctx.Err() != nil {
		return 0, context.Cause(ctx)
	}
	cmd.WaitDelay = time.Second // a process that has left the group may keep the output open
	return run(ctx, cmd, grace)
}
