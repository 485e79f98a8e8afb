package runner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/internal/base/failure"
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
	dir, err := os.MkdirTemp("", "kluster-e2e-")
	if err != nil {
		return fmt.Errorf("creating temporary directory: %w", err)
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
	if err := r.begin(rnd, size); err != nil {
		return err
	}
	err = r.execute(ctx, cmd, dir, rnd, size)
	over := entry{Event: event.Event{Kind: kindOver}}
	if err != nil {
		over.Message = err.Error()
	}
	return errors.Join(err, r.write(over))
}

// begin tells Options.Watch that the test binary is starting, and records that in the journal.
func (r *run) begin(rnd round, logFrom int64) error {
	b := &begin{
		Suite: r.Suite, Round: rnd.number, Procs: rnd.procs, Seed: r.Seed, Filter: r.Filter,
		Clusters: r.Clusters, Parts: r.Parts, LogFrom: &logFrom,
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

// execute runs the test binary and records its results, which it logs from the given offset.
func (r *run) execute(ctx context.Context, cmd *exec.Cmd, dir string, rnd round, logFrom int64) error {
	var err error
	if r.guard, err = newGuard(r.Grace, r.Lock); err != nil {
		return err
	}
	defer r.guard.end()
	results := r.newResults()
	unfollow, err := results.follow(ctx, rnd, logFrom)
	if err != nil {
		return err
	}
	defer unfollow()
	if err := r.guard.start(cmd); err != nil {
		return fmt.Errorf("starting the suite: %w", err)
	}
	exit, ended := r.wait(ctx, cmd)
	r.guard.signal(syscall.SIGKILL)
	unfollow()
	reportErr := results.fill(ctx, filepath.Join(dir, "report.json"))
	switch {
	case ended == nil:
		ended = results.explain(exit, reportErr)
	case results.allEnded(rnd.Plan):
		ended = nil // all specs finished before the interrupt took effect
	}
	return errors.Join(ended, results.wait())
}

// allEnded reports whether all specs in p have finished.
func (s *results) allEnded(p Plan) bool {
	return !slices.ContainsFunc(p.Specs, func(spec Spec) bool {
		return s.recorded[spec.Name] == "" || s.recorded[spec.Name] == "interrupted"
	})
}

// explain returns an error that says why the test binary exited abnormally. Failed specs alone are
// not an error.
func (s *results) explain(exit, reportErr error) error {
	failed := slices.ContainsFunc(slices.Collect(maps.Values(s.recorded)), Failed)
	switch {
	case errors.Is(reportErr, errNoReport):
		return failure.With(fmt.Errorf("the test binary exited without writing a report (%s); see %s", exitText(exit), LogFile),
			failure.Output(s.lastOutput()))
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
