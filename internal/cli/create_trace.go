package cli

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/kluster-project/kluster/internal/base/trace"
	"github.com/kluster-project/kluster/internal/cli/command"
)

// traced runs the create callback and, if --trace is set, writes a timing trace to that file. The
// trace is written even if the callback fails.
func traced(ctx context.Context, a *app, out command.OutFile, create func(context.Context) error) error {
	file := out.Path
	if file == "" {
		if out.Force {
			return command.BadInput("--force only applies to --trace; to replace a cluster, run kluster delete first")
		}
		return create(ctx)
	}
	if err := out.Check("a kluster trace", command.Marked(trace.Mark)); err != nil {
		return err
	}
	// Open the file now, so that a bad path fails before the cluster is created. Its old contents
	// are kept until the new trace is written.
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return command.BadInput("--trace: %w", err)
	}
	defer f.Close()
	r := trace.New()
	stop := r.SampleCPU()
	createErr := create(trace.NewContext(ctx, r))
	r.Finish()
	stop()
	if err := writeTrace(f, r); err != nil {
		return errors.Join(createErr, err)
	}
	a.Close()
	if !a.Quiet {
		fmt.Fprintf(a.Streams.Err, "to view the trace, open %s at https://ui.perfetto.dev\n", file)
	}
	return createErr
}

func writeTrace(f *os.File, r *trace.Recorder) error {
	// Pipes and terminals cannot be truncated.
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		if err := f.Truncate(0); err != nil {
			return fmt.Errorf("truncating the trace file: %w", err)
		}
	}
	if err := r.Write(f); err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return fmt.Errorf("writing the trace: %w", err)
	}
	return nil
}

// traceStep starts a trace span for a step that the CLI performs itself.
func traceStep(ctx context.Context, name string) trace.Open {
	return trace.Start(ctx, trace.Step, "command", name)
}
