// Command crashable is kluster with test hooks. It signals itself before a step of a plan.
//
//	CRASH_INTERRUPT_AT  the step before which it gets Ctrl-C
//	CRASH_KILL_AT       the step before which it is killed
//	CRASH_HOLD_AT       the step before which it creates CRASH_HOLD_FILE, and waits until that is gone
//	CRASH_STEPS_FILE    a file to which it appends the name of each step
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/kluster-project/kluster/internal/cli"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/steps"
	"github.com/kluster-project/kluster/internal/wait"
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
