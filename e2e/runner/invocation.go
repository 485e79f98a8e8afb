package runner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
)

// invocation is one run of the test binary.
type invocation struct {
	Plan
	exact bool // select specs by name instead of by Options.Filter
	procs int
	log   string // file name in the report directory
	// procOffset is added to Ginkgo's process numbers, so that they are unique within the round.
	procOffset int
}

// invoke runs the test binary and records its results.
func (r *run) invoke(ctx context.Context, inv invocation) error {
	dir, err := os.MkdirTemp("", "kluster-e2e-")
	if err != nil {
		return fmt.Errorf("creating temporary directory: %w", err)
	}
	defer os.RemoveAll(dir)
	args, err := r.command(dir, inv)
	if err != nil {
		return err
	}
	log, logFrom, err := r.openLog(inv.log)
	if err != nil {
		return err
	}
	defer log.Close()

	results := r.newResults(inv)
	unfollow, err := results.follow(ctx, logFrom)
	if err != nil {
		return err
	}
	defer unfollow()
	suite, err := r.start(ctx, args, dir, log)
	if err != nil {
		return err
	}
	defer suite.end()
	exit, ended := r.wait(ctx, suite)
	suite.signal(syscall.SIGKILL)
	unfollow()

	reportErr := results.fill(ctx, r.fetchReport(ctx, dir))
	switch {
	case ended == nil:
		ended = results.explain(exit, reportErr)
	case results.allEnded(inv.Plan):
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
	states := slices.Collect(maps.Values(s.recorded))
	failed := slices.ContainsFunc(states, Failed) || slices.Contains(states, report.AttemptNotRun)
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

// lastOutput returns the last 2 KiB of the invocation's log.
func (s *results) lastOutput() string {
	const most = 2 << 10
	file, err := os.Open(filepath.Join(s.Dir, s.invocation.log))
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
