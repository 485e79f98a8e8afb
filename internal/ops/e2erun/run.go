package e2erun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/ops/component"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

type run struct {
	runner *Runner
	opt    Options

	suite       plan.Suite
	filter      report.Filter
	schedule    schedule
	version     string // Kubernetes version of the clusters
	binaries    []binary
	leftOut     []report.Spec // specs that cannot run on kluster
	outside     *report.Outside
	notes       []string // see report.Report.Notes
	parts       []report.Part
	images      []string          // all that the test binary may use; nil if unknown
	cannotRun   map[string]string // see runner.Options.CannotRun
	sentinels   []string          // see runner.Options.Sentinels
	drivers     []driver          // CSI drivers under test
	record      *Record           // saved run settings; nil until created or loaded
	recordSaved bool              // run.json exists in the report directory
	ended       bool              // no specs are left to run
	lock        *os.File          // lock on the report directory
	deadline    time.Time
	// configurations caches a digest of each cluster configuration in Options.Create.
	configurations map[*clusterconfig.Cluster]string
	list           []string // upstream's conformance spec list; nil for Go packages
	display        Shown    // nil if there is no progress display
	clusters       []*target
	components     component.Binaries
	warned         []string // preflight warnings already reported
	report         *report.Report
	starts         bool         // false for a dry run
	earlyCreate    *earlyCreate // nil unless createEarly started creating clusters

	keeper   *keeper // set when the specs start
	cleanups *cleanups
}

type step struct {
	name string // empty to hide the step from the user
	run  func(*run, context.Context, status.Step) error
}

// The phases of a run, in order. Existing clusters are checked before the slow build, to fail
// early. A dry run executes only the "finding" and "planning" phases.
var (
	finding = []step{
		{"", (*run).findSuite},
		{"", (*run).validate},
		{"", (*run).recallClusters},
		{"", (*run).checkSameRun},
		{"", (*run).finishIfComplete},
		{"", (*run).findVersion},
		{"", (*run).checkVersion},
		{"", (*run).checkSameRun},
		{"", (*run).checkImagesVerifiable},
		{"", (*run).checkDrivers},
	}
	checking = []step{{"", (*run).preflightFirst}, {"", (*run).openComponents}}
	planning = []step{
		{"Preparing test binaries", (*run).prepareBinaries},
		{"", (*run).installForListing},
		{"", (*run).createEarly},
		{"Listing specs", (*run).listSpecs},
		{"", (*run).listImages},
		{"", (*run).checkBinaryCertifiable},
		{"", (*run).expect},
		{"", (*run).selectShard},
		{"", (*run).makeSchedule},
		{"", (*run).chooseClusters},
	}
	running = []step{
		{"", (*run).finishIfEmpty},
		{"", (*run).ensureClusters},
		{"", (*run).recordReplaced},
		{"", (*run).noteCheckout},
		{"Loading test images", (*run).loadImages},
		{"", (*run).leaveOutForImages},
		{"", (*run).dropSpecsOfHost},
		{"", (*run).finishIfEmpty},
		{"Checking nodes and images", (*run).preflight},
		{"", (*run).holdBackForStandIns},
		{"", (*run).holdBackForPulls},
		{"", (*run).assignSpecs},
		{"", (*run).prepareNodes},
		{"", (*run).runSpecs},
	}
)

func (r *Runner) newRun(opt Options) *run {
	return &run{
		runner: r, opt: opt, cleanups: &cleanups{},
		configurations: map[*clusterconfig.Cluster]string{}, cannotRun: map[string]string{},
	}
}

// Plan returns the specs that a run would execute, without starting anything on a cluster. If the
// test binary can only list them in a node, Plan creates a temporary cluster.
func (r *Runner) Plan(ctx context.Context, opt Options) (Planned, error) {
	x := r.newRun(opt)
	defer x.clean()
	if err := x.do(ctx, slices.Concat(finding, planning)); err != nil {
		return Planned{}, err
	}
	return Planned{
		Suite: x.suite, Specs: plannedSpecs(x.binaries), All: allNames(x.binaries), LeftOut: x.leftOut,
		Estimate: x.estimate(), Clusters: len(x.opt.Create),
	}, nil
}

// Run runs a suite and writes the reports to Options.Dir. Once specs have started, it returns a
// report even if it also returns an error. Failed specs are not an error.
func (r *Runner) Run(ctx context.Context, opt Options) (*report.Report, error) {
	x := r.newRun(opt)
	x.starts = true
	defer x.clean()
	err := x.do(ctx, slices.Concat([]step{{"", (*run).openReportDir}}, finding, checking, planning, running))
	err = resumable(x.opt, x.recordSaved, x.report, err)
	if x.report == nil {
		return nil, err
	}
	if notListed := x.recordListedImages(context.WithoutCancel(ctx)); notListed != nil {
		r.Reporter.Note("the report's image list may be incomplete: %v", notListed)
	}
	x.completeReport()
	if err = errors.Join(err, writeReports(x.opt.Dir, x.report)); err != nil || opt.Certification == nil {
		return x.report, err
	}
	submission, err := x.writeCertification()
	if err == nil {
		r.Reporter.Note("wrote certification bundle to %s; submit it as %q in cncf/k8s-conformance after checking that: %s",
			opt.Certification.Dir, submission.Folder, strings.Join(submission.Unchecked(), "; "))
	}
	return x.report, err
}

// completeReport adds what the runner does not know.
func (r *run) completeReport() {
	r.recordPulledImages()
	r.report.Parts = xslices.Distinct(append(r.report.Parts, r.parts...))
	r.report.Shard = r.opt.Shard
	r.report.Outside = r.outside
	r.report.Notes = r.notes
	r.report.Selection = selectionOf(r.opt)
	r.report.Images = slices.Sorted(slices.Values(r.images))
	if r.record != nil {
		r.report.Specs = append(r.report.Specs, r.record.LeftOut...)
		r.report.Shard = r.record.Shard
		r.report.Outside = r.record.Outside
	}
	addCauses(r.report, r.opt.Dir)
	r.opt.Expectations.Apply(r.report)
}

func (r *run) do(ctx context.Context, steps []step) error {
	for _, s := range steps {
		if r.ended {
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		display := status.Discard
		if s.name != "" {
			display = r.runner.Reporter.Step(s.name, 0)
		}
		err := s.run(r, ctx, display)
		display.End(err)
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *run) clean() {
	if r.earlyCreate != nil {
		r.earlyCreate.cancel()
		_ = r.earlyCreate.Wait() // ensureClusters reports the error if the clusters were needed
	}
	r.cleanups.run()
}

func (r *run) findSuite(_ context.Context, _ status.Step) (err error) {
	if r.suite, err = plan.Load().Find(r.opt.Suite); err != nil {
		return err
	}
	if r.suite.MakesClusters && (r.opt.Cluster != "" || r.opt.Kubeconfig != "" || len(r.opt.Create) > 0) {
		return usageError(fmt.Errorf("suite %s creates its own clusters", r.suite.Name), "remove --cluster, --kubeconfig and --create")
	}
	if r.opt.Expectations, err = listsFor(r.suite, r.opt.Expectations); err != nil {
		return err
	}
	if err := checkCertification(r.opt, r.suite); err != nil {
		return err
	}
	if err := r.findDrivers(); err != nil {
		return err
	}
	return checkFilter(r.suite, r.opt.Filter)
}

// listSpecs lists the specs that each test binary would run and checks them against the suite
// definition.
func (r *run) listSpecs(ctx context.Context, _ status.Step) error {
	flags, err := resolveFlags(ctx, r)
	if err != nil {
		return err
	}
	err = r.selectSpecs(ctx, flags)
	if r.record != nil {
		return err
	}

	r.outside = r.countOutside(ctx, flags)
	switch {
	case r.outside == nil:
	case err == nil:
		r.runner.Reporter.Note("warning: %s", r.outside)
	case len(plannedSpecs(r.binaries)) == 0:
		return usageError(fmt.Errorf("no spec in suite %s matches the filter", r.suite.Name),
			fmt.Sprintf("it matches %s in another suite: use --suite %s", status.Count(r.outside.Specs, "spec"), r.outside.Suite))
	}
	return err
}

func (r *run) selectSpecs(ctx context.Context, flags report.Filter) error {
	asked, err := r.suite.Filter(flags)
	if err != nil {
		return err
	}
	for i := range r.binaries {
		p := &r.binaries[i]
		if r.record != nil {
			p.plan = r.record.plan(p.name)
			r.sentinels = r.record.Sentinels
			continue
		}
		if p.plan, err = p.list(ctx, asked, r.opt.Args); err != nil {
			return err
		}
		r.dropExcluded(p)
		if r.suite.Program == plan.Stock {
			r.sentinels = xslices.Filter(p.plan.Names(), plan.Load().IsSentinel)
		}
		for _, name := range heavySpecs(r.suite, p.plan) {
			p.plan.Specs[slices.Index(p.plan.Names(), name)].Serial = true
		}
	}
	r.filter = r.suite.Runnable(asked)
	if r.record != nil {
		return nil // resumed run: the plan was already checked
	}

	planned := runner.Plan{Specs: plannedSpecs(r.binaries)}.GinkgoNames()
	if len(planned) == 0 && r.suite.Program == plan.Stock && len(filterFlags(flags)) == 0 {
		return r.emptySuiteError()
	}
	if r.opt.TestBinary.isModified() {
		return r.suite.Check(asked, planned, slices.Concat(r.list, planned)) // it may have new conformance specs
	}
	return r.suite.Check(asked, planned, r.list)
}

// emptySuiteError explains why a Kubernetes suite has no specs, although the user gave no filter.
func (r *run) emptySuiteError() error {
	if len(r.drivers) > 0 {
		return usageError(errors.New("no storage spec applies to the driver"), "set StorageClass and DriverInfo.Capabilities in its definition")
	}
	return usageError(fmt.Errorf("suite %s has no specs in the test binary of %s", r.suite.Name, cmp.Or(r.opt.TestBinary.String(), r.version)),
		"use a newer Kubernetes version, or another suite")
}

// plannedSpecs returns the planned specs of all test binaries.
func plannedSpecs(binaries []binary) []runner.Spec {
	return xslices.FlatMap(binaries, func(p binary) []runner.Spec { return p.plan.Specs })
}

// openReportDir creates and locks the report directory. It checks that the directory is writable so
// that the run fails early.
func (r *run) openReportDir(_ context.Context, _ status.Step) error {
	const hint = "choose another directory with --report-dir"
	if r.opt.Resume {
		var err error
		if r.record, err = LoadRecord(r.opt.Dir); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(r.opt.Dir, 0o755); err != nil {
		return usageError(fmt.Errorf("report directory: %w", err), hint)
	}
	// Remove the directory if it is still empty when the run ends.
	r.cleanups.add(func() { os.Remove(r.opt.Dir) })
	probe, err := os.CreateTemp(r.opt.Dir, ".writable-*")
	if err == nil {
		defer os.Remove(probe.Name())
		_, err = probe.WriteString("write test\n")
		err = errors.Join(err, probe.Close())
	}
	if err != nil {
		return usageError(fmt.Errorf("report directory: %w", err), hint)
	}
	if r.lock, err = lockDir(r.opt, r.cleanups); err != nil {
		return err
	}
	for _, name := range []string{report.FileName, RecordFile} {
		if _, err := os.Stat(filepath.Join(r.opt.Dir, name)); err == nil && !r.opt.Resume {
			return usageError(fmt.Errorf("report directory %s already contains another run", r.opt.Dir), hint+", or continue that run with --resume")
		}
	}
	return nil
}

// lockDir locks the report directory. The lock is held until both kluster and the suite's processes
// have exited.
func lockDir(opt Options, cleanups *cleanups) (*os.File, error) {
	dir, err := host.OpenDir(opt.Dir)
	if err != nil {
		return nil, fmt.Errorf("report directory: %w", err)
	}
	cleanups.add(func() { dir.Close() })
	err = host.Lock{}.Take(dir)
	if errors.Is(err, host.ErrLocked) {
		return nil, usageError(fmt.Errorf("the run in %s is still in progress", opt.Dir),
			"wait for the run to finish or interrupt it; if kluster was killed, its specs may take up to three minutes to clean up")
	}
	if err != nil {
		return nil, fmt.Errorf("locking report directory: %w", err)
	}
	return dir, nil
}
