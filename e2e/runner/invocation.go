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

	"github.com/kluster-project/kluster/internal/base/failure"
)

// invocation is one run of the test binary.
type invocation struct {
	Plan
	exact bool // select specs by name instead of by Options.Filter
	procs int
	log   string // LogFile or longLogFile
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
	output, err := filepath.Abs(ginkgoDir(r.Dir, inv.log))
	if err == nil {
		err = os.MkdirAll(output, 0o700)
	}
	if err != nil {
		return fmt.Errorf("creating a directory for Ginkgo's report: %w", err)
	}
	defer os.RemoveAll(output)
	args, err := r.command(dir, output, inv)
	if err != nil {
		return err
	}
	log, logFrom, err := r.openLog(rawLog(inv.log), 0o600)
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

	r.learnSecrets(ctx)
	reportErr := results.fill(ctx, r.fetchReport(ctx, output))
	return errors.Join(results.conclude(ctx, exit, ended, reportErr), results.wait())
}

// conclude returns the reason why the invocation is unfinished, if it is. The arguments are the results of
// run.wait and results.fill.
func (s *results) conclude(ctx context.Context, exit, ended, reportErr error) error {
	if ended != nil {
		if s.allEnded() && !errors.Is(reportErr, errNoReport) {
			return nil // the suite finished before the interrupt took effect
		}
		return ended
	}
	cause := s.explain(exit, reportErr)
	if cause == nil || !s.allEnded() {
		return cause
	}
	s.recordSuiteFailure(ctx, cause)
	return nil
}

// allEnded reports whether all specs have a result, and nothing was interrupted.
func (s *results) allEnded() bool {
	isMissing := func(spec Spec) bool { return s.recorded[spec.Name] == "" }
	return !s.wasInterrupted() && !slices.ContainsFunc(s.invocation.Specs, isMissing)
}

func (s *results) wasInterrupted() bool {
	return slices.Contains(slices.Collect(maps.Values(s.recorded)), stateInterrupted)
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

// lastOutput returns the last 2 KiB of the invocation's log.
func (s *results) lastOutput() string {
	const most = 2 << 10
	file, err := os.Open(filepath.Join(s.Dir, rawLog(s.invocation.log)))
	if err != nil {
		return ""
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && info.Size() > most {
		_, _ = file.Seek(-most, io.SeekEnd)
	}
	text, _ := io.ReadAll(file)
	return strings.ToValidUTF8(string(s.hide(text)), "")
}
