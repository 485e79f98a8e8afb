package runner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/report"
)

// ginkgoDir returns the directory that receives Ginkgo's report for the invocation with a log. It is in the report
// directory, so that a resumed run finds what the suite wrote after its runner was killed.
func ginkgoDir(reportDir, log string) string { return filepath.Join(reportDir, ".ginkgo-"+log) }

// unreadDirs returns the Ginkgo directories that a killed runner has left.
func unreadDirs(reportDir string) []string {
	var dirs []string
	for _, log := range []string{LogFile, longLogFile} {
		if _, err := os.Stat(ginkgoDir(reportDir, log)); err == nil {
			dirs = append(dirs, ginkgoDir(reportDir, log))
		}
	}
	return dirs
}

// HasUnreadResults reports whether the run in dir was killed, and only resuming it completes its journal.
func HasUnreadResults(dir string) bool { return len(unreadDirs(dir)) > 0 }

// catchUp records the results that a suite produced after its runner was killed.
func (r *run) catchUp(ctx context.Context) error {
	lost := r.journal.history().lostRound()
	if len(lost) == 0 || lost[0].Begin.LogFrom == nil {
		return nil
	}
	s := r.newResults(invocation{Plan: r.journal.history().plan()})
	for _, e := range lost {
		if e.Kind == event.End {
			s.recorded[e.Spec] = e.attemptState()
		}
	}

	err := s.readLostLog(ctx, lost)
	if err == nil {
		err = s.readLostReports(ctx)
	}
	return errors.Join(err, s.wait(), r.hideLog(*lost[0].Begin.LogFrom))
}

func (s *results) readLostLog(ctx context.Context, lost history) error {
	if err := s.moveRawLogs(); err != nil {
		return err
	}
	log, err := os.Open(filepath.Join(s.Dir, LogFile))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("opening the suite's log: %w", err)
	}
	defer log.Close()

	parser := newLogParser(s.followedSpecs(), lost[0].Begin.Procs, func(e event.Event) {
		e.Time = lost[len(lost)-1].Time
		e = s.withoutSecrets(e)
		switch {
		case e.Kind != event.End:
		case !lost.has(event.End, e.Spec):
			s.store(e)
			s.examine(ctx, e)
		case !lost.has(kindEvidence, e.Spec):
			s.examine(ctx, e)
		}
	})
	from := *lost[0].Begin.LogFrom
	_, err = io.Copy(parser, io.NewSectionReader(log, from, math.MaxInt64-from))
	return err
}

// readLostReports reads Ginkgo's reports. If the suite did not finish and no spec is left, the run stays incomplete.
func (s *results) readLostReports(ctx context.Context) error {
	for _, dir := range unreadDirs(s.Dir) {
		err := s.fill(ctx, filepath.Join(dir, ginkgoReport))
		isLost := errors.Is(err, errNoReport) && s.Remote == nil
		if (isLost || s.wasInterrupted()) && len(s.inState(report.Missing).Specs) == 0 {
			s.fail(s.write(entry{Event: event.Event{Kind: kindOver, Message: "the suite was killed after its specs, but before it had finished"}}))
		}
		if err := os.RemoveAll(dir); err != nil {
			return fmt.Errorf("removing Ginkgo's report: %w", err)
		}
	}
	return nil
}

// lostRound returns the entries of the last round if its runner was killed, or nil.
func (h history) lostRound() history {
	for i, e := range slices.Backward(h) {
		switch e.Kind {
		case kindOver:
			return nil
		case kindBegin:
			return h[i:]
		default:
		}
	}
	return nil
}

func (h history) has(kind event.Kind, spec string) bool {
	return slices.ContainsFunc(h, func(e entry) bool { return e.Kind == kind && e.Spec == spec })
}
