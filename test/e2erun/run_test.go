package e2erun_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// quick selects specs that take a few seconds each. Each spec runs a pod on either worker.
const (
	quick      = `\[sig-storage\] EmptyDir volumes should support `
	quickSpecs = 12
	// many selects so many specs that they cannot all fail before the run gives up on the cluster.
	many      = `\[sig-storage\] `
	manySpecs = 80 // at least
)

// Exit codes of a run (docs/e2e.md).
const (
	incomplete  = 1
	badInput    = 2
	failed      = 3
	unfit       = 4
	interrupted = 130
)

// markEnv is an environment variable that identifies all processes of a run.
const markEnv = "KLUSTER_IT_RUN"

// run is a running "kluster e2e run" process.
type run struct {
	*harness.Process
	dir  string // the report directory
	tmp  string // the run's private temporary directory
	mark string
	args []string
}

// start starts a run of the quick specs. It uses the suite's cluster unless the flags name another.
func start(ctx context.Context, flags ...string) *run {
	GinkgoHelper()
	tmp := GinkgoT().TempDir()
	r := &run{dir: filepath.Join(tmp, "report"), tmp: filepath.Join(tmp, "tmp"), mark: markEnv + "=" + filepath.Base(tmp)}
	Expect(os.Mkdir(r.tmp, 0o755)).To(Succeed())
	r.args = append([]string{"e2e", "run", "--suite", "conformance", "--focus", quick, "--procs", "4", "--report-dir", r.dir}, flags...)
	if !slices.Contains(flags, "--create") && !slices.Contains(flags, "--cluster") {
		r.args = append(r.args, "--cluster", c.Name)
	}
	r.begin(ctx)
	return r
}

// begin starts the run's kluster process.
func (r *run) begin(ctx context.Context, more ...string) {
	GinkgoHelper()
	k := *c.Kluster
	k.Env = append(k.Env, r.mark, "TMPDIR="+r.tmp)
	var err error
	r.Process, err = k.Start(ctx, nil, append(r.args, more...)...)
	Expect(err).NotTo(HaveOccurred())
}

// wait waits for the run to exit. Its output is shown if the spec fails.
func (r *run) wait() harness.Result {
	GinkgoHelper()
	result := r.Wait()
	AddReportEntry("kluster e2e run", result.String(), ReportEntryVisibilityFailureOrVerbose)
	return result
}

// report reads the run's report.
func (r *run) report() *report.Report {
	GinkgoHelper()
	data, err := os.ReadFile(filepath.Join(r.dir, report.FileName))
	Expect(err).NotTo(HaveOccurred())
	var got report.Report
	Expect(json.Unmarshal(data, &got)).To(Succeed())
	if slices.Contains(r.args, many) {
		Expect(len(got.Specs)).To(BeNumerically(">", manySpecs), "planned specs")
	} else {
		Expect(got.Specs).To(HaveLen(quickSpecs), "planned specs")
	}
	names := map[string]bool{}
	for _, s := range got.Specs {
		names[s.Name] = true
	}
	Expect(names).To(HaveLen(len(got.Specs)), "each spec once")
	return &got
}

// passed returns the names of the specs that have passed, according to the run's journal file.
func (r *run) passed() (passed []string) {
	data, err := os.ReadFile(filepath.Join(r.dir, "events.jsonl"))
	if err != nil {
		return nil // not yet
	}
	for lines := bufio.NewScanner(bytes.NewReader(data)); lines.Scan(); {
		var e struct{ Kind, Spec, State string }
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			continue // the line is still being written
		}
		if e.Kind == "end" && e.State == "passed" {
			passed = append(passed, e.Spec)
		}
	}
	return passed
}

// interrupted reports whether a spec has been interrupted.
func (r *run) interrupted() bool {
	data, err := os.ReadFile(filepath.Join(r.dir, "events.jsonl"))
	return err == nil && bytes.Contains(data, []byte(`"state":"interrupted"`))
}

// startTimeout is the timeout for the first specs to start on a busy host. It covers planning, the
// preflight checks, and each process loading thousands of specs.
const startTimeout = 4 * time.Minute

// awaitSpecs waits until one spec has passed. Most of the others are then running or waiting.
func (r *run) awaitSpecs(ctx context.Context) {
	GinkgoHelper()
	output := func() string {
		_ = r.Signal(syscall.SIGKILL) // it may have exited
		return r.Wait().String()
	}
	Eventually(ctx, r.passed).WithTimeout(startTimeout).WithPolling(50*time.Millisecond).ShouldNot(BeEmpty(), output)
}

// processes returns the command lines of the run's remaining processes.
func (r *run) processes() ([]string, error) {
	files, err := filepath.Glob("/proc/[0-9]*/environ")
	if err != nil {
		return nil, err
	}
	var found []string
	for _, file := range files {
		env, err := os.ReadFile(file)
		if err != nil || !bytes.Contains(append(env, 0), append([]byte(r.mark), 0)) {
			continue // the process has exited or belongs to another user
		}
		cmdline, err := os.ReadFile(filepath.Join(filepath.Dir(file), "cmdline"))
		if err == nil && len(cmdline) > 0 {
			found = append(found, fmt.Sprintf("%s %s", filepath.Base(filepath.Dir(file)), strings.ReplaceAll(string(cmdline), "\x00", " ")))
		}
	}
	return found, nil
}

// expectNothingLeft checks that the run left no processes or temporary files.
func (r *run) expectNothingLeft() {
	GinkgoHelper()
	Expect(r.processes()).To(BeEmpty())
	left, err := os.ReadDir(r.tmp)
	Expect(err).NotTo(HaveOccurred())
	Expect(left).To(BeEmpty(), "temporary files")
}

// texts returns the texts of the report's incidents.
func texts(r *report.Report) []string {
	var all []string
	for _, i := range r.Incidents {
		all = append(all, i.Text)
	}
	return all
}
