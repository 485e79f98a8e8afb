package e2erun

import (
	"context"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/kluster-project/kluster/e2e/certify"
	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/evidence"
	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/e2e/timings"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/evidence/logdump"
	"github.com/kluster-project/kluster/internal/evidence/secretindex"
	"github.com/kluster-project/kluster/internal/ops/e2erun/nodesuite"
)

// timingsDir returns the directory that stores the spec durations measured on this host.
func timingsDir(runs *Runner) string { return filepath.Join(runs.CacheDir, "timings") }

// secondsOf returns the expected duration of each planned spec that the table knows.
func secondsOf(p runner.Plan, table timings.Table) map[string]float64 {
	known := table.Seconds()
	seconds := map[string]float64{}
	for _, spec := range p.Specs {
		for _, name := range []string{plan.Renamed(spec.Name), spec.Name} {
			if took, ok := known[name]; ok {
				seconds[spec.Name] = took
			}
		}
	}
	return seconds
}

func (r *run) makeSchedule(ctx context.Context, _ status.Step) error {
	if err := r.awaitEarlyCreate(); err != nil { // it changes the clusters and their configurations
		return err
	}
	table, err := timings.For(timingsDir(r.runner), r.version)
	if err != nil {
		r.runner.Reporter.Note("cannot read spec timings from earlier runs: %v", err)
	}
	whole := runner.Plan{Specs: plannedSpecs(r.binaries)}
	machine := capacityOf(ctx, r.runner, r.opt, r.suite)
	r.schedule = newSchedule(r.opt, r.suite, whole, secondsOf(whole, table), machine, podCostOf(r.opt, r.clusters))
	return nil
}

// estimate returns the expected duration of the specs, or 0 if it is unknown.
func (r *run) estimate() time.Duration {
	switch {
	case r.schedule.isTimed():
		return r.schedule.duration(max(1, len(r.opt.Create)))
	case r.opt.Shard != nil:
		return 0
	}
	return r.suite.Estimate
}

// runSpecs runs the planned specs across the clusters.
func (r *run) runSpecs(ctx context.Context, _ status.Step) error {
	if r.opt.Show != nil {
		r.display = r.opt.Show(r.schedule.seconds)
		defer r.display.Close()
	}
	if r.opt.Timeout > 0 {
		r.deadline = time.Now().Add(r.opt.Timeout)
	}
	r.keeper = &keeper{runner: r.runner, opt: r.opt, targets: r.clusters, isPackage: r.suite.Program == plan.Package, cleanups: r.cleanups}
	err := r.runBinaries(ctx)
	r.keeper.stopHooks(ctx, r.report)
	if r.opt.Certification != nil { // it has one cluster
		err = errors.Join(err, hideInJUnit(filepath.Join(r.opt.Dir, certify.JUnitFile), r.secretsOf(ctx, r.clusters[0])))
	}
	if r.report == nil || !r.suite.Program.IsKubernetes() {
		return err
	}
	if err := timings.Update(timingsDir(r.runner), r.version, r.report); err != nil {
		r.runner.Reporter.Note("cannot save spec timings: %v", err)
	}
	return err
}

// runBinaries runs the test binaries in sequence and merges their reports. If a binary did not run,
// its specs are reported as missing.
func (r *run) runBinaries(ctx context.Context) error {
	var all []runner.Part
	var errs []error
	ran := false
	for _, p := range r.binaries {
		parts := r.record.partsOf(p.name)
		if len(parts) == 0 {
			continue
		}
		got, err := r.runBinary(ctx, p, parts)
		errs = append(errs, err)
		if got != nil {
			ran = true
		} else {
			got = runner.NotRun(r.optionsOf(p), err)
		}
		all = append(all, runner.Part{Report: got, Dir: p.name})
	}
	if ran {
		r.report = runner.Merge(all)
	}
	return errors.Join(errs...)
}

// optionsOf returns the cluster-independent runner options for a test binary.
func (r *run) optionsOf(p binary) runner.Options {
	o := runner.Options{
		Program: p.Program, Suite: r.suite.Name, Dir: filepath.Join(r.opt.Dir, p.name), Resume: r.opt.Resume,
		Filter: r.filter, Plan: p.plan, Long: r.schedule.long, Seed: r.opt.Seed, Deadline: r.deadline,
		RerunFailed: r.opt.RerunFailed, Parts: r.parts, Lock: r.lock, Kill: r.opt.Kill, CannotRun: r.cannotRun,
		Sentinels: r.sentinels,
	}
	if r.opt.Certification != nil {
		o.Args = append(slices.Clone(o.Args), "--report-dir="+r.opt.Dir) // makes e2e.test write junit_01.xml
	}
	if r.display != nil {
		o.Watch = r.display
	}
	return o
}

// runBinary runs a test binary's parts in parallel, each on its own cluster.
func (r *run) runBinary(ctx context.Context, p binary, parts []recordedPart) (*report.Report, error) {
	whole := r.optionsOf(p)
	whole.Procs = r.schedule.procsEach(len(xslices.Filter(parts, recordedPart.hasParallelSpecs)))
	var all []runner.Options
	for _, part := range parts {
		o := whole
		o.Dir, o.Plan, o.Exact = filepath.Join(r.opt.Dir, part.Dir), part.Plan, part.Exact
		if i := slices.IndexFunc(r.clusters, func(t *target) bool { return t.name == part.Cluster }); i >= 0 {
			if err := r.attach(ctx, &o, r.clusters[i]); err != nil {
				return nil, err
			}
			if isAdded := i > 0 && r.opt.Another != nil; isAdded && !r.opt.KeepFailed {
				o.Finished = func() { r.clusters[i].remove(status.Discard) } // even an idle cluster needs CPU time
			}
		}
		o.Args = slices.Concat(o.Args, r.opt.Args) // last, so that they override kluster's
		all = append(all, o)
	}
	return runner.RunAll(ctx, whole.Dir, all)
}

// attach configures a part to use its cluster, and sets up monitoring and the collection of
// diagnostics.
func (r *run) attach(ctx context.Context, part *runner.Options, t *target) error {
	part.Cluster, part.Clusters = t.name, []report.Cluster{t.facts}
	collect := evidence.Options{Config: t.config, Dir: part.Dir, Cluster: t.name}
	part.Redactor = secretindex.WithoutAPI()
	switch r.suite.Program {
	case plan.CRI:
		part.Program = inNode(part.Program, t)
		return nil // there is no API server
	case plan.Node: // its specs stop the kubelet, so the cluster is not monitored
		part.Program = inNode(part.Program, t)
	default:
		r.attachCluster(ctx, part, t)
		secrets := r.secretsOf(ctx, t)
		part.Redactor = secrets
		collect.Secrets = secrets.Index
	}
	if r.usesFramework() && !r.opt.KeepNamespaces {
		part.CleanUp = func(ctx context.Context, e event.Event) error {
			return deleteSpecNamespaces(ctx, t.client.CoreV1().Namespaces(), e.Namespaces)
		}
	}

	collect.Again = func(name string) []string {
		spec, isPlanned := xslices.Find(part.Plan.Specs, func(s runner.Spec) bool { return s.Name == name })
		if !isPlanned { // a failure outside the specs
			return commandWith(r.opt, filterFlags(r.opt.Filter)...)
		}
		return rerunCommand(r.opt, spec.GinkgoName())
	}
	if t.exec != nil {
		collect.AddNodes = r.addNodes
	}
	collector, err := evidence.New(collect)
	if err != nil {
		return err
	}
	part.Evidence = collector.Collect
	return r.keeper.keepOnFailure(ctx, part)
}

// addNodes adds a cluster's nodes to the evidence of a spec.
func (r *run) addNodes(ctx context.Context, export *logdump.Options) error {
	err := r.runner.Clusters.AddNodes(ctx, export)
	if r.suite.Program == plan.Node {
		for i := range export.Machines {
			export.Machines[i].KubeletLog = nodesuite.KubeletLog
		}
	}
	return err
}

// attachCluster monitors a cluster, and describes it to a test binary that runs on the host.
func (r *run) attachCluster(ctx context.Context, part *runner.Options, t *target) {
	watchShard(r.runner, r.suite, r.display, part, t)
	part.Env = slices.Concat(part.Env, t.env, r.suite.Handover(t.kubeconfig, t.facts))
	if !r.usesFramework() {
		return
	}
	described, err := clusterArgs(ctx, t.client)
	if err != nil {
		r.runner.Reporter.Note("warning: %v; if it is not cluster.local, add: -- --dns-domain=DOMAIN", err)
	}
	part.Args = slices.Concat(part.Args, described, []string{"--kubeconfig=" + t.kubeconfig})
	r.watchPulls(ctx, part, t)
}

// rerunCommand returns the command line that reruns a single spec.
func rerunCommand(opt Options, spec string) []string {
	return commandWith(opt, "--focus", regexp.QuoteMeta(spec)+"$")
}

// commandWith returns the run's base command line with more flags, and the test binary's arguments.
func commandWith(opt Options, flags ...string) []string {
	words := slices.Concat(opt.Command, flags)
	if len(opt.Args) == 0 {
		return words
	}
	return slices.Concat(words, []string{"--"}, opt.Args)
}
