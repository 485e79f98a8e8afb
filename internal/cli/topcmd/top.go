// Package topcmd implements "kluster top".
package topcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/top"
)

type topOptions struct {
	cluster     string
	once, watch bool
	every       time.Duration
	output      command.Choice
}

const topLong = `Show the status, CPU usage, memory usage (working set) and pod count of each node. Stopped nodes and
an unreachable API server are reported in the output.

On a terminal, the table refreshes until you press q or Ctrl-C. Otherwise it is printed once.
With --watch -o json, each sample is printed as one line of JSON.`

// app wraps the state shared by all commands.
type app struct{ *command.App }

// New returns the "top" command.
func New(all *command.App) *cobra.Command {
	a, opts := &app{all}, &topOptions{}
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show live CPU and memory usage of nodes",
		Long:  topLong,
		Example: `  # Show live usage
  kluster top

  # Print one table and exit
  kluster top --once --cluster ci

  # Print JSON every 5 seconds
  kluster top -o json --watch --every 5s`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case opts.once && opts.watch:
				return command.UsageError(cmd, "--once and --watch are mutually exclusive")
			case opts.every < minInterval:
				return command.UsageError(cmd, "--every %v: must be at least %v", opts.every, minInterval)
			}
			return runTop(cmd.Context(), a, opts)
		},
	}
	a.AddClusterArg(cmd, &opts.cluster)
	cmd.Flags().BoolVar(&opts.once, "once", false, "print one table and exit")
	cmd.Flags().BoolVarP(&opts.watch, "watch", "w", false, "keep printing, even without a terminal")
	cmd.Flags().DurationVar(&opts.every, "every", 2*time.Second, "`TIME` between samples")
	command.AddOutput(cmd, &opts.output, command.FormatTable, command.FormatWide)
	return cmd
}

// minInterval is the shortest allowed interval between samples. It limits the load on the container
// engine, which takes a few milliseconds to sample each node.
const minInterval = 500 * time.Millisecond

// sampleFunc measures a cluster's resource usage once.
type sampleFunc func(context.Context) (*top.Use, error)

func runTop(ctx context.Context, a *app, opts *topOptions) error {
	env, err := a.Existing(ctx, &opts.cluster)
	if err != nil {
		return err
	}
	sampler, err := top.NewSampler(ctx, env, opts.cluster)
	if err != nil {
		return err
	}
	sample := func(ctx context.Context) (*top.Use, error) {
		use, err := sampler.Sample(ctx)
		if err != nil {
			return nil, err
		}
		faults := command.FaultsByNode(ctx, env, opts.cluster)
		for i, n := range use.Nodes {
			use.Nodes[i].Faults = faults[n.Name]
		}
		return use, nil
	}
	a.Close() // top takes over the screen
	// Ctrl-C is the normal way to quit, so suppress the interrupt message.
	defer a.RedirectMessages(func(string) {})()
	live := !command.IsData(opts.output.Value) && !opts.once && a.PrintsToTerminal()
	switch {
	case live:
		return topLive(ctx, a, sample, opts)
	case opts.watch:
		return topWatch(ctx, a, sample, opts)
	}
	use, err := sampleTwice(ctx, sample)
	if err != nil {
		return err
	}
	if command.IsData(opts.output.Value) {
		return command.PrintData(a.Streams.Out, opts.output.Value, use)
	}
	_, err = fmt.Fprintln(a.Streams.Out, strings.Join(opts.lines(use, command.WidthOf(a.Streams.Out)), "\n"))
	return err
}

// sampleTwice takes two samples and returns the second. Two samples are needed because CPU usage is
// computed from their difference.
func sampleTwice(ctx context.Context, sample sampleFunc) (*top.Use, error) {
	if _, err := sample(ctx); err != nil {
		return nil, err
	}
	if !wait.For(ctx, top.FirstInterval) {
		return nil, context.Cause(ctx)
	}
	return sample(ctx)
}

// topWatch prints a sample at every interval until interrupted.
func topWatch(ctx context.Context, a *app, sample sampleFunc, opts *topOptions) error {
	use, err := sampleTwice(ctx, sample)
	for {
		if errors.Is(context.Cause(ctx), failure.ErrInterrupted) {
			return command.ExitStatus(failure.CodeInterrupted) // normal way to quit; print no error
		}
		if err != nil {
			return err
		}
		switch opts.output.Value {
		case command.FormatJSON:
			err = json.NewEncoder(a.Streams.Out).Encode(use)
		case command.FormatYAML:
			err = a.Emit(command.FormatYAML, use)
		default:
			_, err = fmt.Fprintln(a.Streams.Out, strings.Join(opts.lines(use, command.WidthOf(a.Streams.Out)), "\n")+"\n")
		}
		if err != nil {
			return fmt.Errorf("writing output: %w", err)
		}
		wait.For(ctx, opts.every)
		use, err = sample(ctx)
	}
}

// topLive refreshes a full-screen table until the user quits.
func topLive(ctx context.Context, a *app, sample sampleFunc, opts *topOptions) error {
	quit, restore := watchKeys(a)
	defer restore()
	screen := &fullScreen{out: a.Streams.Out}
	defer screen.close()
	next := top.FirstInterval // the first sample has no CPU usage
	for {
		use, err := sample(ctx)
		var notFound *cluster.NotFoundError
		switch {
		case errors.Is(context.Cause(ctx), failure.ErrInterrupted):
			return command.ExitStatus(failure.CodeInterrupted)
		case errors.As(err, &notFound):
			return err
		case err != nil:
			screen.draw([]string{"cannot get stats from the container engine: " + err.Error()})
		default:
			columns, _ := command.TerminalSize(screen.out)
			screen.draw(append(opts.lines(use, columns), "", "Press q to quit"))
		}
		select {
		case <-quit:
			return nil
		case <-ctx.Done():
			return command.ExitStatus(failure.CodeInterrupted)
		case <-time.After(next):
		}
		next = opts.every
	}
}

// watchKeys puts the terminal in raw mode until restore is called. The returned channel is closed when
// the user presses q, Ctrl-C or Ctrl-D.
func watchKeys(a *app) (quit <-chan struct{}, restore func()) {
	in := a.Terminal()
	if in == nil {
		return nil, func() {}
	}
	state, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return nil, func() {} // Ctrl-C still works
	}
	pressed := make(chan struct{})
	go func() { // may block until the process exits
		defer close(pressed)
		key := make([]byte, 1)
		for {
			n, err := in.Read(key)
			if err != nil || n == 1 && strings.ContainsRune("qQ\x03\x04", rune(key[0])) {
				return
			}
		}
	}()
	return pressed, func() { _ = term.Restore(int(in.Fd()), state) } // fails only if the terminal is gone
}

// lines returns the cluster summary line and the node table. Except with -o wide, the table is
// narrowed to the given width.
func (o *topOptions) lines(u *top.Use, width int) []string {
	lines := []string{fmt.Sprintf("%s: %.2f of %d CPUs, %s of %s, at %s", u.Cluster, u.CPU, u.CPUs,
		status.Size(u.Memory), status.Size(u.HostMemory), u.Time.Format(time.TimeOnly))}
	if u.Problem != "" {
		lines = append(lines, encode.TerminalLine(u.Problem))
	}
	t := nodeTable(u.Nodes)
	if o.output.Value != command.FormatWide {
		t = t.Fit(width)
	}
	return append(lines, t.Lines()...)
}

func nodeTable(nodes []top.NodeUse) command.Table {
	t := command.Table{
		Head:     []string{"NODE", "STATE", "CPU", "MEMORY", "PODS", "LIMIT", "ROLE", "RUNTIME", "FAULT", "CONDITIONS"},
		Optional: []string{"ROLE", "LIMIT", "RUNTIME", "PODS"},
	}
	for _, n := range nodes {
		cpu, memory, limit, pods := "-", "-", "-", "-"
		if n.MemoryLimit > 0 {
			cpu, memory, limit = fmt.Sprintf("%.2f", n.CPU), status.Size(n.Memory), status.Size(n.MemoryLimit)
		}
		if n.Pods != nil {
			pods = fmt.Sprint(*n.Pods)
		}
		t.Rows = append(t.Rows, []string{
			n.Name, topState(n), cpu, memory, pods, limit, n.Role, command.OrDash(n.Runtime),
			command.OrDash(strings.Join(n.Faults, ",")), cmp.Or(n.Problem, strings.Join(n.Conditions, ","), "-"),
		})
	}
	if !slices.ContainsFunc(nodes, func(n top.NodeUse) bool { return len(n.Faults) > 0 }) {
		return t.Without("FAULT")
	}
	return t
}

// topState returns the value of a node's STATE column.
func topState(n top.NodeUse) string {
	switch {
	case n.State != "running", n.Ready == "":
		return n.State
	case n.Ready == "True":
		return "Ready"
	}
	return "NotReady"
}
