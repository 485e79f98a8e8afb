package e2erun

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/preflight"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/ops/usercheck"
)

// CommandSuite is the suite in the report of a test command. The report's only spec is the command.
const CommandSuite = "command"

// What a test command's run saves in its report directory, besides the reports.
const (
	commandLogFile = "command.log"
	evidenceDir    = "evidence"
)

// Environment variables of a test command.
const (
	// matrixVariable names the combination. With a field's name appended, it holds that field's value.
	matrixVariable    = "KLUSTER_MATRIX"
	reportDirVariable = "KLUSTER_E2E_REPORT_DIR"
)

// Rehearse refuses each combination whose cluster cannot be created, for example because its prepare
// section names a missing file. It creates nothing.
func (r *Runner) Rehearse(ctx context.Context, combinations []Combination) {
	for i := range combinations {
		c := &combinations[i]
		if c.Cluster == nil {
			continue
		}
		if err := r.Commands.Check(ctx, create.Options{Config: c.Cluster, NoKubeconfig: true}); err != nil {
			c.Cluster, c.Refused = nil, err
		}
	}
}

// commandRun is the run of a test command on the cluster of one combination.
type commandRun struct {
	*run
	line        string
	combination Combination
	began       time.Time
	facts       []report.Cluster
}

// runCommand creates and prepares a cluster, runs a test command on it and writes the reports to
// opt.Dir. The report is nil if the cluster did not start. Neither a failed command nor an application
// that does not become ready is an error: both are results of the combination.
func (r *Runner) runCommand(ctx context.Context, opt Options, c Combination, line string) (*report.Report, error) {
	x := &commandRun{run: r.newRun(opt), line: line, combination: c, began: time.Now()}
	defer x.cleanups.run()
	err := x.do(ctx, []step{{"", (*run).openReportDir}, {"", (*run).findVersion}, {"", (*run).openComponents}})
	if err != nil {
		return nil, err
	}

	attempt, err := x.createAndTest(ctx)
	if attempt == nil {
		return nil, err
	}
	result := x.reportOf(*attempt)
	return result, errors.Join(err, writeReports(opt.Dir, result))
}

func (x *commandRun) createAndTest(ctx context.Context) (*report.Attempt, error) {
	dir, err := x.cleanups.tempDir()
	if err != nil {
		return nil, err
	}

	var unprepared *report.Attempt
	opt := create.Options{
		Config:           x.opt.Create[0],
		Kubeconfig:       filepath.Join(dir, "config"), // not the user's
		Wait:             createWait,
		PrepareWait:      x.opt.Timeout,
		OnInstallFailure: func(ctx context.Context, err error) { unprepared = x.unprepared(ctx, err) },
	}
	t, err := x.createCluster(ctx, opt)
	if x.isNameTaken(err) {
		if err := x.addSuffix(0); err != nil {
			return nil, err
		}
		opt.Config = x.opt.Create[0]
		t, err = x.createCluster(ctx, opt)
	}
	if unprepared != nil {
		x.runner.Reporter.Note("%s: %v", x.combination.Name, err) // includes a failed rollback
		return unprepared, nil
	}
	if err != nil {
		return nil, err
	}

	if err := x.describe(ctx, t); err != nil {
		return nil, err
	}
	x.clusters = []*target{t}
	if err := x.recordReplaced(ctx, status.Discard); err != nil {
		return nil, err
	}
	return x.test(ctx, t)
}

// describe records a cluster's versions and nodes for the report.
func (x *commandRun) describe(ctx context.Context, t *target) (err error) {
	if t.facts, err = preflight.Describe(ctx, t.name, t.client); err != nil {
		return err
	}
	x.facts = []report.Cluster{t.facts}
	return nil
}

// unprepared records that the add-ons or the application did not become ready. The cluster still runs.
func (x *commandRun) unprepared(ctx context.Context, cause error) *report.Attempt {
	cause = fmt.Errorf("the command did not run: %w", cause)
	attempt := x.attemptSince(x.began)
	attempt.State, attempt.Message = attemptFailed, cause.Error()
	if t, err := klusterTarget(ctx, x.runner, x.cleanups, attempt.Cluster); err == nil {
		_ = x.describe(ctx, t) // the evidence explains an API server that is down
	}
	attempt.Evidence = x.saveEvidence(ctx, cause, nil)
	return attempt
}

// The values of report.Attempt.State that a test command has.
const (
	attemptPassed      = "passed"
	attemptFailed      = "failed"
	attemptTimedOut    = "timedout"
	attemptInterrupted = "interrupted"
)

// test runs the command. The attempt is nil if the shell did not start.
func (x *commandRun) test(ctx context.Context, t *target) (*report.Attempt, error) {
	timedOut := fmt.Errorf("timed out after %s", x.opt.Timeout)
	limited := ctx
	if x.opt.Timeout > 0 {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeoutCause(ctx, x.opt.Timeout, timedOut)
		defer cancel()
	}

	command := usercheck.Command{Line: x.line, Env: x.environment(t), Title: "Running the command", Label: x.combination.Name}
	started := time.Now()
	exitStatus, output, err := command.Run(limited, x.runner.Reporter)
	attempt := x.attemptSince(started)
	switch {
	case ctx.Err() != nil:
		attempt.State, err = attemptInterrupted, context.Cause(ctx)
	case errors.Is(err, timedOut):
		attempt.State = attemptTimedOut
	case err != nil:
		return nil, fmt.Errorf("running the command: %w", err)
	case exitStatus != 0:
		attempt.State, err = attemptFailed, usercheck.ExitError(exitStatus)
	default:
		attempt.State = attemptPassed
	}

	text := x.hideSecrets(ctx, output)
	if err != nil {
		attempt.Message, attempt.Output = err.Error(), text
	}
	if err != nil && ctx.Err() == nil {
		attempt.Evidence = x.saveEvidence(ctx, err, output)
	}
	return attempt, errors.Join(context.Cause(ctx), writeFiles(x.opt.Dir, map[string]string{commandLogFile: text}))
}

func (x *commandRun) attemptSince(started time.Time) *report.Attempt {
	return &report.Attempt{Cluster: x.opt.Create[0].Name, Proc: 1, Started: started, Seconds: time.Since(started).Seconds()}
}

var notInVariables = regexp.MustCompile(`[^A-Z0-9]+`)

// environment returns what --check and Ginkgo suites get, and the combination.
func (x *commandRun) environment(t *target) []string {
	env := slices.Concat(x.runner.Commands.CommandEnv(t.name, t.kubeconfig), t.env, plan.Suite{}.Handover(t.kubeconfig, t.facts))
	env = append(env, matrixVariable+"="+x.combination.Name, reportDirVariable+"="+x.opt.Dir)
	for _, field := range slices.Sorted(maps.Keys(x.combination.Fields)) {
		name := matrixVariable + "_" + notInVariables.ReplaceAllString(strings.ToUpper(field), "_")
		env = append(env, name+"="+x.combination.Fields[field])
	}
	return env
}

// hideSecrets makes the command's output as safe to share as the evidence, also after an interrupt.
func (x *commandRun) hideSecrets(ctx context.Context, output []byte) string {
	if len(output) == 0 {
		return ""
	}
	return string(x.runner.Commands.Secrets(context.WithoutCancel(ctx), x.opt.Create[0].Name).Text(output))
}

// saveEvidence exports the cluster's logs. It returns their directory in the report, or "" if it is empty.
func (x *commandRun) saveEvidence(ctx context.Context, cause error, output []byte) string {
	ctx, cancel := context.WithTimeout(ctx, logs.EvidenceTimeout)
	defer cancel()
	summary, err := x.runner.Commands.ExportLogs(ctx, logs.ExportOptions{
		Cluster: x.opt.Create[0].Name,
		Dir:     filepath.Join(x.opt.Dir, evidenceDir),
		Failure: logs.FailedCommand(x.line, cause),
		Output:  output,
	})
	if err != nil { // the result matters more than its evidence
		x.runner.Reporter.Note("warning: cannot save the evidence of %s: %v", x.combination.Name, err)
	}
	if summary == nil {
		return ""
	}
	return evidenceDir
}

func (x *commandRun) reportOf(attempt report.Attempt) *report.Report {
	result := &report.Report{
		Suite: CommandSuite, Procs: 1, Clusters: x.facts, Parts: x.parts,
		Started: attempt.Started,
		Ended:   attempt.Started.Add(time.Duration(attempt.Seconds * float64(time.Second))),
	}
	spec := report.Spec{Name: x.line, State: report.Failed, Attempts: []report.Attempt{attempt}}
	switch attempt.State {
	case attemptPassed:
		spec.State = report.Passed
	case attemptInterrupted:
		spec.State, result.Interrupted = report.Missing, attempt.Message
	}
	result.Specs = []report.Spec{spec}
	return result
}
