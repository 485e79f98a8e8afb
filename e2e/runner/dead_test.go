//go:build integration

package runner_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/wait"
)

// helperEnv makes this test binary act as a runner of the tiny suite. Its value describes
// the run, which uses $SUITE_DIR.
const helperEnv = "RUNNER_TEST_HELPER"

// helped holds the settings of the run that a helper process performs.
type helped struct {
	Path, Ginkgo, Labels string
	Procs                int
	Grace                time.Duration
}

// The monitor, clusters and artifacts of the run.
var (
	incident = report.Incident{Time: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), Text: "a node was away"}
	facts    = report.Cluster{Name: "one", Kubernetes: "v1.36.3"}
	part     = report.Part{Name: "e2e.test", Digest: "sha256:1"}
)

func helper() {
	var h helped
	err := json.Unmarshal([]byte(os.Getenv(helperEnv)), &h)
	program, filter := runner.Program{Path: h.Path, Ginkgo: h.Ginkgo}, report.Filter{Labels: h.Labels}
	var plan runner.Plan
	if err == nil {
		plan, err = runner.MakePlan(context.Background(), program, filter)
	}
	if err == nil {
		_, err = runner.Run(context.Background(), runner.Options{
			Program: program, Dir: filepath.Join(os.Getenv("SUITE_DIR"), "report"),
			Filter: filter, Plan: plan, Procs: h.Procs, Seed: 7, Grace: h.Grace,
			Clusters: []report.Cluster{facts}, Parts: []report.Part{part},
			Beside: func(_ context.Context, tell func(report.Incident), _ func(error)) { tell(incident) },
		})
	}
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

// killRunner runs specs in a separate runner process, and kills the runner once a spec
// hangs.
func killRunner(t *testing.T, p runner.Program, h helped) {
	t.Helper()
	h.Path, h.Ginkgo = p.Path, p.Ginkgo
	data, err := json.Marshal(h)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	// The killed runner's temporary files are removed with the built binaries.
	cmd.Env = append(os.Environ(), helperEnv+"="+string(data), p.Env[0], "TMPDIR="+built)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	journal := filepath.Join(dirOf(p), "report", runner.JournalFile)
	whenHanging(t, p, func() {
		for wait.For(t.Context(), 10*time.Millisecond) {
			data, err := os.ReadFile(journal)
			if err == nil && strings.Contains(string(data), `"incident"`) {
				break
			}
		}
		_ = cmd.Process.Kill()
	})
	if err := cmd.Wait(); err == nil {
		t.Error("the runner was not killed")
	}
}

// processes returns the processes that run the tiny suite in p's directory, with their
// names.
func processes(t *testing.T, p runner.Program) []string {
	t.Helper()
	found, err := filepath.Glob("/proc/[0-9]*/environ")
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, file := range found {
		env, err := os.ReadFile(file)
		if err != nil || !bytes.Contains(env, []byte(p.Env[0]+"\x00")) {
			continue // gone, or another's
		}
		name, _ := os.ReadFile(filepath.Join(filepath.Dir(file), "comm"))
		names = append(names, strings.TrimSpace(string(name)))
	}
	return names
}

func awaitNone(t *testing.T, p runner.Program) {
	t.Helper()
	for len(processes(t, p)) > 0 {
		if !wait.For(t.Context(), 10*time.Millisecond) {
			t.Fatalf("there are still %q", processes(t, p))
		}
	}
}

// TestDeadRunner checks that a suite cleans up and exits after the runner is killed, and that its
// results so far are kept.
func TestDeadRunner(t *testing.T) {
	for _, procs := range []int{1, 2} {
		t.Run(fmt.Sprint(procs), func(t *testing.T) {
			t.Parallel()
			p := program(t)
			killRunner(t, p, helped{Labels: "hang || odd", Procs: procs, Grace: time.Minute})
			awaitNone(t, p)
			if _, err := os.Stat(filepath.Join(dirOf(p), "cleaned")); err != nil {
				t.Errorf("the suite did not clean up: %v", err)
			}
			o := options(t, p, "hang || odd")
			o.Dir, o.Resume, o.Procs = filepath.Join(dirOf(p), "report"), true, procs
			lost, err := runner.Recorded(o.Dir)
			if err != nil {
				t.Fatal(err)
			}
			if lost.Interrupted != "the runner was killed" {
				t.Errorf("interrupted: %q", lost.Interrupted)
			}
			if err := os.WriteFile(filepath.Join(dirOf(p), "never"), nil, 0o644); err != nil {
				t.Fatal(err)
			}
			r, err := runner.Run(t.Context(), o)
			if err != nil {
				t.Fatal(err)
			}
			if got := outcome(r)["hangs"]; got != "passed: interrupted passed" {
				t.Errorf("the spec that hung: %s", got)
			}
			if got := outcome(r)["passes (too) [odd] a|b"]; got != "passed: passed" {
				t.Errorf("the spec that finished first: %s", got)
			}
			for _, r := range []*report.Report{lost, r} {
				diff := cmp.Diff([]any{[]report.Incident{incident}, []report.Cluster{facts}, []report.Part{part}}, []any{r.Incidents, r.Clusters, r.Parts})
				if diff != "" {
					t.Errorf("incidents, clusters and parts (-want +got):\n%s", diff)
				}
			}
		})
	}
}

// TestHungSuiteIsKilledWithoutRunner checks that a hung suite is killed.
func TestHungSuiteIsKilledWithoutRunner(t *testing.T) {
	p := program(t)
	killRunner(t, p, helped{Labels: "deaf", Procs: 1, Grace: time.Second})
	awaitNone(t, p)
}

// TestGuardEnds checks that no process is left after a run ends normally.
func TestGuardEnds(t *testing.T) {
	p := program(t)
	t.Setenv("SUITE_DIR", dirOf(p)) // child processes inherit it, so the test can find them
	if _, err := runner.Run(t.Context(), options(t, p, "odd")); err != nil {
		t.Fatal(err)
	}
	if left := processes(t, p); len(left) > 0 {
		t.Errorf("left: %q", left)
	}
}

// TestResumeStartsShardWithoutJournal checks that resuming starts a shard that has no journal yet.
func TestResumeStartsShardWithoutJournal(t *testing.T) {
	o := options(t, program(t), "timed")
	o.Plan.Specs, o.Exact, o.Resume = o.Plan.Specs[:2], true, true
	r, err := runner.Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if s := r.Summarize(); s.Passed != 2 || r.Resumed != 0 {
		t.Errorf("summary %+v, resumed %d times", s, r.Resumed)
	}
}

// TestMonitorRunsDuringCleanup checks that Options.Beside keeps running until the specs have
// finished.
func TestMonitorRunsDuringCleanup(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	o := options(t, program(t), "hang")
	o.Procs = 1
	o.Beside = func(ctx context.Context, tell func(report.Incident), _ func(error)) {
		<-ctx.Done()
		tell(report.Incident{Time: time.Now(), Text: "to the end"})
		if _, err := os.Stat(filepath.Join(dirOf(o.Program), "cleaned")); err != nil {
			t.Error("it was ended before the specs")
		}
	}
	whenHanging(t, o.Program, cancel)
	r, err := runner.Run(ctx, o)
	if err == nil || len(r.Incidents) != 1 {
		t.Errorf("error %v, report %+v", err, r)
	}
}
