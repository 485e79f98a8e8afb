package runner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// round is one invocation of the test binary.
type round struct {
	Plan
	exact  bool // select specs by name instead of by Options.Filter
	procs  int
	number int
}

// round runs the test binary once. It returns an error if the round ended abnormally.
func (r *run) round(ctx context.Context, rnd round) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if !time.Now().Before(r.Deadline) {
		return errTimedOut
	}
	dir, err := tempDir()
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	cmd, err := r.command(dir, rnd)
	if err != nil {
		return err
	}
	log, err := os.OpenFile(filepath.Join(r.Dir, LogFile), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("opening the suite's log: %w", err)
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	size, err := log.Seek(0, io.SeekEnd)
	if err != nil {
		return fmt.Errorf("opening the suite's log: %w", err)
	}
	if err := r.begin(rnd); err != nil {
		return err
	}
	err = r.execute(ctx, cmd, dir, rnd, r.followLog(rnd, size))
	over := entry{Event: event.Event{Kind: kindOver}}
	if err != nil {
		over.Message = err.Error()
	}
	return errors.Join(err, r.write(over))
}

// begin tells Options.Watch that the test binary is starting, and records that in the journal.
func (r *run) begin(rnd round) error {
	b := &begin{
		Suite: r.Suite, Round: rnd.number, Procs: rnd.procs, Seed: r.Seed, Filter: r.Filter,
		Clusters: r.Clusters, Parts: r.Parts,
	}
	if len(r.journal.history()) == 0 {
		b.Plan = &r.Plan
	}
	r.Watch.Begin(Begin{Cluster: r.Cluster, Round: rnd.number, Procs: rnd.procs, Specs: rnd.Specs})
	if err := r.write(entry{Event: event.Event{Kind: kindBegin}, Begin: b}); err != nil {
		return err
	}
	r.startMonitor()
	return nil
}

// execute runs the test binary and records its events. It calls unfollow to stop tailing the log.
func (r *run) execute(ctx context.Context, cmd *exec.Cmd, dir string, rnd round, unfollow func()) error {
	defer unfollow()
	var err error
	if r.guard, err = newGuard(r.Grace, r.Lock); err != nil {
		return err
	}
	defer r.guard.end()
	listener, err := r.listen(ctx, filepath.Join(dir, "socket"))
	if err != nil {
		return err
	}
	from := len(r.journal.history())
	if err := r.guard.start(cmd); err != nil {
		return errors.Join(fmt.Errorf("starting the suite: %w", err), listener.close())
	}
	exit, ended := r.wait(ctx, cmd)
	r.guard.signal(syscall.SIGKILL)
	streamErr := listener.close()
	unfollow()
	reportErr := r.fill(filepath.Join(dir, "report.json"), from)
	switch {
	case ended == nil:
		ended = r.explain(exit, reportErr, from)
	case r.allEnded(rnd.Plan, from):
		ended = nil // all specs finished before the interrupt took effect
	}
	return errors.Join(ended, streamErr)
}

// allEnded reports whether all specs in p have finished, according to history()[from:].
func (r *run) allEnded(p Plan, from int) bool {
	ended := map[string]bool{}
	for _, e := range r.journal.history()[from:] {
		if e.Kind == event.End && e.State != "interrupted" {
			ended[e.Spec] = true
		}
	}
	return !slices.ContainsFunc(p.Specs, func(s Spec) bool { return !ended[s.Name] })
}

// explain returns an error that says why the test binary exited abnormally, based on
// history()[from:]. Failed specs alone are not an error.
func (r *run) explain(exit, reportErr error, from int) error {
	entries := r.journal.history()[from:]
	deaths := len(xslices.Filter(entries, func(e entry) bool { return e.Kind == kindIncident && e.Proc > 0 }))
	failed := slices.ContainsFunc(entries, func(e entry) bool { return e.Kind == event.End && Failed(e.State) })
	switch {
	case deaths > 0:
		return fmt.Errorf("%d of the suite's processes died; see %s", deaths, LogFile)
	case errors.Is(reportErr, errNoReport):
		return failure.With(fmt.Errorf("the test binary exited without writing a report (%s); see %s", exitText(exit), LogFile),
			failure.Output(r.lastOutput()))
	case reportErr != nil:
		return reportErr
	case exit != nil && !failed:
		return fmt.Errorf("the test binary failed (%s) although no spec failed; see %s", exitText(exit), LogFile)
	default:
		return nil
	}
}

func exitText(exit error) string {
	if exit == nil {
		return "exit status 0"
	}
	return exit.Error()
}

// lastOutput returns the last 2 KiB of the suite's log.
func (r *run) lastOutput() string {
	const most = 2 << 10
	file, err := os.Open(filepath.Join(r.Dir, LogFile))
	if err != nil {
		return ""
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && info.Size() > most {
		_, _ = file.Seek(-most, io.SeekEnd)
	}
	text, _ := io.ReadAll(file)
	return strings.ToValidUTF8(string(text), "")
}
