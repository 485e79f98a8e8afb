// Command crashable is kluster with test hooks that interrupt, kill or pause it before a named
// step. Environment variables configure the hooks:
//
//	CRASH_INTERRUPT_AT  send SIGINT to the process before this step
//	CRASH_KILL_AT       send SIGKILL to the process before this step
//	CRASH_HOLD_AT       before this step, create CRASH_HOLD_FILE and wait until it is removed
//	CRASH_STEPS_FILE    append the name of each step to this file
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cli"
	"github.com/kluster-project/kluster/internal/cli/command"
)

func main() {
	ctx, stop := command.Interruptible(context.Background(), os.Stderr, os.Exit)
	code := cli.Main(steps.OnStep(ctx, beforeStep), os.Args[1:], command.StdStreams(), cli.RealDeps())
	stop()
	os.Exit(code)
}

func beforeStep(ctx context.Context, step string) {
	if f, err := os.OpenFile(os.Getenv("CRASH_STEPS_FILE"), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600); err == nil {
		fmt.Fprintln(f, step)
		f.Close()
	}
	if file := os.Getenv("CRASH_HOLD_FILE"); os.Getenv("CRASH_HOLD_AT") == step {
		for err := os.WriteFile(file, nil, 0o600); err == nil && wait.For(ctx, 100*time.Millisecond); {
			_, err = os.Stat(file)
		}
	}
	for variable, signal := range map[string]os.Signal{"CRASH_INTERRUPT_AT": os.Interrupt, "CRASH_KILL_AT": os.Kill} {
		if os.Getenv(variable) != step {
			continue
		}
		if self, err := os.FindProcess(os.Getpid()); err == nil && self.Signal(signal) == nil {
			<-ctx.Done()
		}
	}
}
