package e2erun

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/ops/component"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// These files compare the runs of a matrix. They are written next to the report directories.
const (
	ComparisonFile     = "comparison.json"
	ComparisonHTMLFile = "comparison.html"
	ComparisonTextFile = "comparison.txt"
)

// Combination is one cluster configuration in a matrix.
type Combination struct {
	// Name identifies the combination, such as "cri-o-crun". It is also the name of the report
	// directory.
	Name string
	// Fields maps each field that the matrix varies to this combination's value.
	Fields map[string]string
	// Runtime is the name of the container runtime of the cluster's nodes, without a version.
	Runtime string
	// Cluster is the cluster to create. If the combination is invalid, Cluster is nil and Refused
	// holds the reason.
	Cluster *clusterconfig.Cluster
	Refused error
	// Renamed is as in Target.
	Renamed func(name string) (*clusterconfig.Cluster, error)
	// Components lists the user's own builds, such as a kubelet, to install in the cluster.
	Components []component.Source
	// Command, Resumed and Flags replace the Options fields of the same name for this run.
	Command, Resumed []string
	Flags            map[string][]string
}

// MatrixOptions configures a matrix, which runs one suite on several cluster configurations.
type MatrixOptions struct {
	// Options holds the settings for every run. Each Combination overrides Target, Command, Resumed
	// and Flags. Dir is the parent of the runs' report directories.
	Options
	Combinations []Combination
	// TestCommand, if set, is a shell command line that runs instead of a suite. Of Options, only
	// Dir, Timeout and Kill then apply.
	TestCommand string
	// AtOnce is the number of concurrent runs (default 1). Concurrent runs ignore Options.Show.
	AtOnce int
}

// Outcome is the result of running one combination.
type Outcome struct {
	Combination Combination
	// Report is nil if no spec started. Err explains why some or all specs did not run.
	Report *report.Report
	Err    error
}

// Matrix holds the results of all combinations.
type Matrix struct {
	Outcomes   []Outcome
	Comparison *report.Comparison
}

// PlanMatrix validates a matrix without running specs, and returns the plan for its first
// Kubernetes version. It returns an error for problems that affect every run.
func (r *Runner) PlanMatrix(ctx context.Context, opt MatrixOptions) (first Planned, err error) {
	if err := allRefused(opt.Combinations); err != nil {
		return Planned{}, err
	}
	if opt.TestCommand != "" {
		return Planned{Specs: []runner.Spec{{Name: opt.TestCommand}}}, nil
	}
	var runtimes, versions []string
	var planned []Planned
	for _, c := range opt.Combinations {
		runtimes = append(runtimes, c.Runtime)
		if c.Cluster == nil || slices.Contains(versions, c.Cluster.KubernetesVersion) {
			continue
		}
		one := opt.Options
		one.Expectations = nil // checked below, across all runtimes
		one.Target = Target{Create: []*clusterconfig.Cluster{c.Cluster}, Renamed: c.Renamed}
		p, err := r.Plan(ctx, one)
		if err != nil {
			return Planned{}, err
		}
		planned, versions = append(planned, p), append(versions, c.Cluster.KubernetesVersion)
	}
	first = planned[0]
	first.expected, err = listsFor(first.Suite, opt.Expectations)
	if err != nil || versions[0] == "" {
		return first, err
	}
	err = first.expected.CheckUse(versions, runtimes)
	if opt.TestBinary.String() != "" {
		return first, err // the lists are for the specs of the clusters' versions
	}
	for i, version := range versions {
		err = errors.Join(err, first.expected.Check(version, planned[i].All))
	}
	return first, err
}

// allRefused returns the distinct reasons if no combination can run.
func allRefused(combinations []Combination) error {
	var reasons []error
	for _, c := range combinations {
		if c.Cluster != nil {
			return nil
		}
		if !slices.ContainsFunc(reasons, func(err error) bool { return err.Error() == c.Refused.Error() }) {
			reasons = append(reasons, c.Refused)
		}
	}
	return errors.Join(reasons...)
}

// Matrix runs a suite or a test command on one cluster per combination and compares the reports. The
// result is non-nil if at least one run produced a report. Failed specs are not an error. Each report
// gets its own subdirectory of Dir, and the comparison is written to Dir.
func (r *Runner) Matrix(ctx context.Context, opt MatrixOptions) (*Matrix, error) {
	if err := checkMatrixDir(opt); err != nil {
		return nil, err
	}
	planned, err := r.PlanMatrix(ctx, opt)
	if err != nil {
		return nil, err
	}
	opt.Expectations = planned.expected
	opt.Seed = cmp.Or(opt.Seed, time.Now().Unix())
	for _, c := range opt.Combinations {
		if c.Cluster != nil {
			opt.ImageFor = append(opt.ImageFor, c.Cluster)
		}
	}
	m := &Matrix{Outcomes: r.runAll(ctx, opt)}
	var reports []report.Named
	var notRun []report.NotRun
	var errs []error
	for _, o := range m.Outcomes {
		if o.Report != nil {
			reports = append(reports, report.Named{Name: o.Combination.Name, Report: o.Report, Fields: o.Combination.Fields})
		} else {
			notRun = append(notRun, report.NotRun{Name: o.Combination.Name, Reason: o.Err.Error()})
		}
		if o.Err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", o.Combination.Name, o.Err))
		}
	}
	if len(reports) == 0 {
		return nil, errors.Join(errs...)
	}
	compared, err := report.CompareRuns(notRun, reports...)
	if err != nil {
		return nil, errors.Join(append(errs, err)...)
	}
	m.Comparison = compared
	var page bytes.Buffer
	text, err := compared.JSON()
	errs = append(errs, err, compared.WriteHTML(&page))
	return m, errors.Join(append(errs, writeFiles(opt.Dir, map[string]string{
		ComparisonFile: string(text) + "\n", ComparisonHTMLFile: page.String(), ComparisonTextFile: compared.Text(),
	}))...)
}

// checkMatrixDir returns an error if the report directory already contains runs.
func checkMatrixDir(opt MatrixOptions) error {
	taken := []string{ComparisonFile, report.FileName, RecordFile}
	for _, c := range opt.Combinations {
		taken = append(taken, filepath.Join(c.Name, report.FileName), filepath.Join(c.Name, RecordFile))
	}
	for _, name := range taken {
		if _, err := os.Stat(filepath.Join(opt.Dir, name)); err == nil {
			return usageError(fmt.Errorf("report directory %s already contains other runs", opt.Dir), "choose another directory with --report-dir")
		}
	}
	return nil
}

// runAll runs the combinations, at most AtOnce at a time. After an interrupt, it starts no more
// runs.
func (r *Runner) runAll(ctx context.Context, opt MatrixOptions) []Outcome {
	outcomes := make([]Outcome, len(opt.Combinations))
	var group errgroup.Group
	group.SetLimit(max(1, opt.AtOnce))
	for i, c := range opt.Combinations {
		o := &outcomes[i]
		o.Combination = c
		group.Go(func() error {
			switch {
			case c.Cluster == nil:
				o.Err = c.Refused
			case ctx.Err() != nil:
				o.Err = context.Cause(ctx)
			default:
				o.Report, o.Err = r.runOne(ctx, c, opt)
			}
			return nil
		})
	}
	_ = group.Wait() // errors are stored in outcomes
	return outcomes
}

func (r *Runner) runOne(ctx context.Context, c Combination, opt MatrixOptions) (*report.Report, error) {
	one := opt.Options
	one.Dir = filepath.Join(opt.Dir, c.Name)
	one.Target = Target{Create: []*clusterconfig.Cluster{c.Cluster}, Renamed: c.Renamed, Components: c.Components}
	one.Command, one.Resumed, one.Flags = c.Command, c.Resumed, c.Flags
	if version := c.Cluster.KubernetesVersion; version != "" {
		one.Expectations = opt.Expectations.For(c.Runtime, version)
	}
	own := *r
	run := own.Run
	if opt.TestCommand != "" {
		run = func(ctx context.Context, one Options) (*report.Report, error) {
			return own.runCommand(ctx, one, c, opt.TestCommand)
		}
	}
	if opt.AtOnce < 2 {
		r.Reporter.Note("%s", c.Name)
		return run(ctx, one)
	}
	step := r.Reporter.Step(c.Name, 0)
	own.Reporter = step
	one.Show = func(map[string]float64) Shown { return &stepDisplay{step: step, name: c.Name} }
	got, err := run(ctx, one)
	step.End(err)
	return got, err
}
