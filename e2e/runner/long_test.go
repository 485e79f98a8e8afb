//go:build integration

package runner_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
)

// longOptions runs the hanging spec as a long one, beside seven others in one process.
func longOptions(t *testing.T, labels string) runner.Options {
	t.Helper()
	o := options(t, program(t), labels)
	o.Procs, o.Long = 1, []string{"tiny hangs", "tiny is in another shard"}
	return o
}

// afterTheOthers returns a Watch that calls do when the seven other specs have ended.
func afterTheOthers(do func()) *recorder {
	var ended atomic.Int32
	return &recorder{onEach: func(e event.Event) {
		if e.Kind == event.End && strings.Contains(e.Spec, "takes its time") && ended.Add(1) == 7 {
			do()
		}
	}}
}

func TestALongSpecTakesNoProcessAndEndsBeforeSerialSpecs(t *testing.T) {
	o := longOptions(t, "hang || timed || plain")
	o.Plan.Specs = slices.DeleteFunc(o.Plan.Specs, func(s runner.Spec) bool {
		return slices.Contains(s.Labels, "plain") && !s.Serial
	})
	o.Watch = afterTheOthers(func() { release(t, o.Program) })
	r, err := runner.Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if s := r.Summarize(); s.Passed != 9 || s.Verdict != report.VerdictOK || r.Resumed != 0 {
		t.Errorf("got %+v, resumed %d times; want 9 passed specs in one go", s, r.Resumed)
	}
	long, serial := spec(t, r, "hangs").Attempts[0], spec(t, r, "runs alone").Attempts[0]
	if waited := serial.Started.Sub(long.Started).Seconds(); waited < long.Seconds {
		t.Errorf("the Serial spec started %gs after the long one, which took %gs", waited, long.Seconds)
	}
	if long.Proc != 2 {
		t.Errorf("the long spec ran in process %d, want 2", long.Proc)
	}
	log, err := os.ReadFile(filepath.Join(o.Dir, runner.LogFile))
	if err != nil || !strings.Contains(string(log), "tiny hangs") {
		t.Errorf("the suite's log lacks the long spec (%v):\n%s", err, log)
	}
	if logs, _ := filepath.Glob(filepath.Join(o.Dir, "*.log")); len(logs) != 1 {
		t.Errorf("got logs %q, want one", logs)
	}
}

func TestAnInterruptedLongSpecIsResumed(t *testing.T) {
	o := longOptions(t, "hang || timed")
	stop := errors.New("enough")
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	whenHanging(t, o.Program, func() { cancel(stop) })
	r, err := runner.Run(ctx, o)
	if !errors.Is(err, stop) || r.Interrupted != "enough" {
		t.Fatalf("got error %v and reason %q, want %q once", err, r.Interrupted, stop)
	}
	release(t, o.Program)
	o.Resume = true
	if r, err = runner.Run(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	if s := r.Summarize(); s.Passed != 8 || r.Resumed != 1 {
		t.Errorf("got %+v, resumed %d times; want 8 passed specs, resumed once", s, r.Resumed)
	}
}

// A killed runner leaves results in the long specs' own log that its journal lacks.
func TestTheLogOfLongSpecsIsReadAfterAKill(t *testing.T) {
	o := longOptions(t, "hang || timed")
	release(t, o.Program)
	if _, err := runner.Run(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	journal := filepath.Join(o.Dir, runner.JournalFile)
	entries, err := os.ReadFile(journal)
	if err != nil {
		t.Fatal(err)
	}
	begin, _, _ := strings.Cut(string(entries), "\n")
	err = errors.Join(
		os.WriteFile(journal, []byte(begin+"\n"), 0o644),
		os.Rename(filepath.Join(o.Dir, runner.LogFile), filepath.Join(o.Dir, "e2e-long.log")),
	)
	if err != nil {
		t.Fatal(err)
	}
	rec := &recorder{}
	o.Resume, o.Watch = true, rec
	r, err := runner.Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if s := r.Summarize(); s.Passed != 8 || len(rec.all()) > 0 {
		t.Errorf("got %+v after %q, want 8 passed specs and none run again", s, rec.all())
	}
}
