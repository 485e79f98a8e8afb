package e2ecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/e2e/certify"
	"github.com/kluster-project/kluster/e2e/expect"
	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/progress"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/addons"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/e2e"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/snapshot"
	"github.com/kluster-project/kluster/internal/status"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// e2eRunOptions are the flags and arguments of "e2e run".
type e2eRunOptions struct {
	e2e.Options
	create     bool
	clusters   int
	file       string
	from       command.From
	encrypt    []string
	flags      config.Flags
	procs      procsFlag
	dryRun     bool
	allowFlaky bool
	bundle     string
	// expectations are files of known failures, or words in their place.
	expectations []string
	product      string
	output       command.Choice

	controlPlanes, workers int
	source                 string
	// given are the flags that were, with their values.
	given map[string][]string
}

const e2eRunLong = `Runs a suite of Kubernetes' own e2e specs, or of any Go package with ginkgo
specs, on a cluster, and writes a report: report.html for people, junit.xml for
CI, report.json for machines, and for each spec that failed a folder with what
explains it.

The suite's programs and container images are built for the cluster's version of
Kubernetes and kept in a cache; no registry is needed. Parallel specs run first,
the longest before the others, and the Serial ones after them.

It runs on the current cluster, on --cluster or --kubeconfig, or with
--create on a cluster (--clusters N: several at once) that is made for the run
and deleted after it. The first Ctrl-C lets specs clean up and writes what there
is, and --resume takes the run up again; the second ends it at once.

--from makes these clusters from a snapshot. --keep-failed saves the cluster
when the first spec fails, as failed.kluster beside the report: "kluster create
--from" restores it. It holds all Secrets and keys; --encrypt encrypts it.

With --expectations specs that are known to fail on the cluster's container
runtime do not fail the run, and those of them that pass do: the list is out of
date then.

The exit code is 0 when all planned specs passed; 3 when specs failed or, unless
--allow-flaky is given, passed only when run again; 1 when not all could run.`

const e2eRunExample = `  kluster e2e run --suite smoke
  kluster e2e run --suite conformance --create
  kluster e2e run --suite sig-network --focus 'Services should' --cluster kluster
  kluster e2e run ./test/e2e --kubeconfig ~/.kube/config`

// smokeSuite is what runs when no suite is named.
const smokeSuite = "smoke"

func newE2ERunCmd(a *app, run func(context.Context, *app, *e2eRunOptions) error) *cobra.Command {
	opts := &e2eRunOptions{}
	cmd := &cobra.Command{
		Use:     "run [FOLDER]",
		Short:   "Run a test suite on a cluster",
		Long:    e2eRunLong,
		Example: e2eRunExample,
		Args:    command.AtMost(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := opts.suiteOf(cmd, args); err != nil {
				return err
			}
			if opts.Resume && opts.Dir != "" {
				if err := opts.takeUp(cmd, len(args) > 0); err != nil {
					return err
				}
			}
			if err := opts.ownCluster(cmd); err != nil {
				return err
			}
			opts.take(cmd)
			if err := opts.checkSnapshots(cmd); err != nil {
				return err
			}
			if err := opts.check(cmd); err != nil {
				return err
			}
			opts.given = givenFlags(cmd, ofOneCommand)
			opts.Command = commandLine(cmd, opts.Suite, ofOneRun)
			opts.Resumed = commandLine(cmd, opts.Suite, []string{"resume", "report-dir"})
			return run(cmd.Context(), a, opts)
		},
	}
	opts.addSpecFlags(cmd)
	opts.addClusterFlags(a, cmd, "with --create: ")
	f := cmd.Flags()
	f.StringVar(&opts.Cluster, "cluster", "", "name of the cluster (default: the only one, or that of kubectl's current context)")
	f.StringVar(&opts.Kubeconfig, "kubeconfig", "", "`FILE` of a cluster that kluster did not make")
	f.BoolVar(&opts.create, "create", false, "make a cluster for the run, and delete it afterwards")
	f.StringVar(&opts.flags.Name, "name", "e2e", "with --create: name of the cluster")
	f.IntVar(&opts.clusters, "clusters", 1, "with --create: spread the run over so many clusters at once")
	f.StringVar(&opts.flags.Runtime, "runtime", "", "with --create: container runtime of all nodes")
	f.StringVar(&opts.flags.OCIRuntime, "oci-runtime", "", "with --create: OCI runtime of all nodes")
	f.StringVar(&opts.Dir, "report-dir", "", "`FOLDER` of the report (default: kluster-e2e-SUITE-TIME)")
	f.BoolVar(&opts.KeepNamespaces, "keep-namespace-on-failure", false, "leave the namespaces of specs that failed")
	a.AddFrom(cmd, &opts.from)
	f.BoolVar(&opts.KeepFailed, "keep-failed", false, "save a snapshot of the cluster when the first spec fails")
	command.AddEncrypt(cmd, &opts.encrypt)
	f.BoolVar(&opts.Resume, "resume", false, "take up the run in --report-dir that was cut off; flags that are left out are as they were")
	f.StringArrayVar(&opts.expectations, "expectations", nil, "`FILE` of failures that are known, or builtin for kluster's own lists (repeatable)")
	f.StringVar(&opts.bundle, "certification-bundle", "", "write the files that a Certified Kubernetes submission needs to this `FOLDER`")
	f.StringVar(&opts.product, "product", "", "`FILE` like PRODUCT.yaml that says what is certified")
	command.Complete(cmd, "cluster", a.ClusterNames)
	command.Complete(cmd, "runtime", a.RuntimeNames)
	command.Complete(cmd, "oci-runtime", a.OciRuntimeNames)
	return cmd
}

// addSpecFlags adds flags that say which specs run, and how.
func (o *e2eRunOptions) addSpecFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.Suite, "suite", smokeSuite, "`NAME` of the suite: conformance, node-conformance, smoke, networkpolicy, sig-..., csi, cri, upgrade, kluster")
	f.StringVar(&o.Filter.Labels, "label-filter", "", "only specs with these labels, as ginkgo's `QUERY`")
	f.StringArrayVar(&o.Filter.Focus, "focus", nil, "only specs whose name matches this `REGEXP` (repeatable)")
	f.StringArrayVar(&o.CSIDrivers, "csi-driver", nil, "with --suite csi: storage driver, an add-on's or by `FILE` (repeatable)")
	f.StringArrayVar(&o.Filter.Skip, "skip", nil, "no specs whose name matches this `REGEXP` (repeatable)")
	f.Var(&o.procs, "procs", "parallel processes for each cluster, or auto")
	f.BoolVar(&o.dryRun, "dry-run", false, "print the specs that would run, and do nothing")
	f.DurationVar(&o.Timeout, "timeout", 0, "how long all specs may run, those that are run again too (default: a day)")
	f.Int64Var(&o.Seed, "seed", 0, "ginkgo's seed of the order (default: another one each time)")
	f.IntVar(&o.RerunFailed, "rerun-failed", 0, "run specs that failed again, alone, up to `N` times")
	f.BoolVar(&o.allowFlaky, "allow-flaky", false, "specs that passed when they were run again do not fail the run")
	f.StringVar(&o.source, "source", nodeimage.SourceAuto, "where the suite's binaries come from: release (download), modules (compile) or auto")
	command.AddChoice(cmd, &o.output, "output", "o", "output format", "text", command.FormatJSON)
	command.Complete(cmd, "suite", suiteNames)
}

// addClusterFlags adds flags about clusters that are made for a run; when says in
// their help when they count.
func (o *e2eRunOptions) addClusterFlags(a *app, cmd *cobra.Command, when string) {
	f := cmd.Flags()
	f.StringVarP(&o.file, "config", "f", "", when+"configuration `FILE` of the cluster")
	f.IntVar(&o.controlPlanes, "control-planes", 1, when+"number of control planes")
	f.IntVar(&o.workers, "workers", 2, when+"number of workers")
	f.StringVar(&o.flags.KubernetesVersion, "kubernetes-version", "", when+"Kubernetes version")
	f.StringArrayVar(&o.flags.Set, "set", nil, when+"set a field of the configuration: `FIELD=VALUE` (repeatable)")
	command.Complete(cmd, "kubernetes-version", a.KubernetesVersions)
}

// suiteOf takes the folder of a suite that may be given as an argument.
func (o *e2eRunOptions) suiteOf(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if cmd.Flags().Changed("suite") {
		return command.UsageError(cmd, "give either a folder or --suite, not both")
	}
	o.Suite = folderOf(args[0])
	return nil
}

// ownCluster has a cluster made for a suite that is to have one. A suite that does not exist is
// found out later, with a suggestion.
func (o *e2eRunOptions) ownCluster(cmd *cobra.Command) error {
	suite, err := plan.Load().Find(o.Suite)
	switch {
	case err != nil || suite.Cluster == nil:
		return nil //nolint:nilerr // as above
	case suite.OneNode && (o.Cluster != "" || o.Kubeconfig != "" || o.clusters > 1):
		return command.UsageError(cmd, "suite %s is run in a node that is made for it: leave out --cluster, --kubeconfig and --clusters", suite.Name)
	case o.Kubeconfig != "" || o.clusters > 1:
		return command.UsageError(cmd, "suite %s is run on one cluster of kluster's: leave out --kubeconfig and --clusters", suite.Name)
	case o.Cluster != "":
		return nil
	}
	flags := map[string]string{"create": "true"}
	if o.file == "" && o.from.Ref == "" {
		maps.Copy(flags, suite.Cluster)
	}
	for name, value := range flags {
		f := cmd.Flags().Lookup(name)
		if f == nil || f.Changed {
			continue
		}
		if err := cmd.Flags().Set(name, value); err != nil {
			return fmt.Errorf("--%s %s: %w", name, value, err)
		}
	}
	return nil
}

// take takes flags that count only if they were given.
func (o *e2eRunOptions) take(cmd *cobra.Command) {
	o.flags.ControlPlanes = command.Given(cmd, "control-planes", &o.controlPlanes)
	o.flags.Workers = command.Given(cmd, "workers", &o.workers)
	if cmd.Flags().Changed("source") {
		o.Source = o.source
	}
}

func suiteNames(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return plan.Load().Names(), cobra.ShellCompDirectiveNoFileComp
}

// folderOf makes a folder recognisable as one: with a slash.
func folderOf(arg string) string {
	if filepath.IsAbs(arg) || arg == "." {
		return arg
	}
	return "." + string(filepath.Separator) + filepath.Clean(arg)
}

// check refuses flags that exclude each other, before anything is done.
func (o *e2eRunOptions) check(cmd *cobra.Command) error {
	targets := 0
	for _, given := range []bool{o.Cluster != "", o.Kubeconfig != "", o.create} {
		if given {
			targets++
		}
	}
	if targets > 1 {
		return command.UsageError(cmd, "--cluster, --kubeconfig and --create exclude each other")
	}
	for _, name := range []string{"name", "clusters", "config", "control-planes", "workers", "kubernetes-version", "runtime", "oci-runtime", "set"} {
		if cmd.Flags().Changed(name) && !o.create {
			return command.UsageError(cmd, "--%s is for clusters that are made for the run: give --create too", name)
		}
	}
	switch {
	case o.clusters > 1 && o.file == "-":
		return command.UsageError(cmd, "--config -: standard input can be read for one cluster only")
	case o.create && o.KeepNamespaces:
		return command.UsageError(cmd, "--keep-namespace-on-failure: the cluster is deleted after the run; make it with kluster create")
	case o.clusters < 1:
		return command.UsageError(cmd, "--clusters %d: must be at least 1", o.clusters)
	case (o.bundle == "") != (o.product == ""):
		return command.UsageError(cmd, "--certification-bundle and --product belong together")
	case o.bundle != "" && len(o.expectations) > 0:
		return command.UsageError(cmd, "--expectations: no failure may be expected of a certified run")
	case o.Resume && o.Dir == "":
		return command.UsageError(cmd, "--resume needs the folder of the run that was cut off: give --report-dir")
	}
	return o.checkSpecs(cmd)
}

// checkSpecs refuses numbers that make no sense.
func (o *e2eRunOptions) checkSpecs(cmd *cobra.Command) error {
	switch {
	case o.RerunFailed < 0:
		return command.UsageError(cmd, "--rerun-failed %d: must not be negative", o.RerunFailed)
	case o.Timeout < 0:
		return command.UsageError(cmd, "--timeout %v: must not be negative", o.Timeout)
	}
	return nil
}

func runE2E(ctx context.Context, a *app, opts *e2eRunOptions) error {
	clusters, err := a.Manager(ctx)
	if err != nil && opts.Kubeconfig == "" {
		return err
	}
	cache, err := a.Deps.CacheDir()
	if err != nil {
		return err
	}
	if opts.bundle != "" {
		product, err := certify.LoadProduct(opts.product)
		if err != nil {
			return command.BadInput("--product: %w", err)
		}
		opts.Certification = &e2e.Certification{Dir: opts.bundle, Product: product}
	}
	if opts.Expectations, err = expect.Load(opts.expectations...); err != nil {
		return fmt.Errorf("--expectations: %w", err)
	}
	if err := a.openSnapshots(ctx, opts); err != nil {
		return err
	}
	defer opts.From.Close()
	if err := a.aim(ctx, clusters, opts); err != nil {
		return err
	}
	r, err := a.e2eRunner(clusters, cache)
	if err != nil {
		return err
	}
	if opts.create && !opts.dryRun {
		if err := a.RaiseInotify(ctx); err != nil {
			return err
		}
	}
	opts.Procs = int(opts.procs)
	if opts.dryRun {
		return a.printPlan(ctx, r, opts)
	}
	if err := opts.findDir("e2e"); err != nil {
		return err
	}
	opts.Resumed = append(opts.Resumed, "--resume", "--report-dir", opts.Dir)
	opts.Flags = opts.recordedFlags()
	opts.Show = a.showSpecs
	kill, done := command.Killed(ctx)
	defer done()
	opts.Kill = kill
	got, err := r.Run(ctx, opts.Options)
	a.Close()
	if got == nil {
		return err
	}
	return errors.Join(verdict(got, opts.allowFlaky), a.tellOutcome(opts, got, "report: "+filepath.Join(opts.Dir, e2e.HTMLFile), got.Markdown()), err)
}

// e2eRunner is what runs suites.
func (a *app) e2eRunner(clusters command.Clusters, cache string) (*e2e.Runner, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("finding kluster's own program: %w", err)
	}
	return &e2e.Runner{Clusters: clusters, Reporter: a.Reporter(), CacheDir: cache, Binary: self}, nil
}

// findDir makes the folder of the report an absolute path; kind is a part of its name
// if none was given.
func (o *e2eRunOptions) findDir(kind string) (err error) {
	if o.Dir == "" {
		o.Dir = fmt.Sprintf("kluster-%s-%s-%s", kind, filepath.Base(absolute(o.Suite)), time.Now().Format("20060102-150405"))
	}
	if o.Dir, err = filepath.Abs(o.Dir); err != nil {
		return fmt.Errorf("folder of the report: %w", err)
	}
	return nil
}

// showSpecs shows specs where the steps before them were shown.
func (a *app) showSpecs(seconds map[string]float64) e2e.Shown {
	d := progress.New(a.Screen(), seconds)
	return &shownSpecs{d, a.SayThrough(d.Note)}
}

// shownSpecs are specs that are shown, and the interruption among them.
type shownSpecs struct {
	*progress.Display
	unsay func()
}

// Close ends the display.
func (s *shownSpecs) Close() {
	s.unsay()
	s.Display.Close()
}

// aim finds the cluster to run on, or resolves those to make.
func (a *app) aim(ctx context.Context, clusters command.Clusters, opts *e2eRunOptions) error {
	if opts.create {
		return a.resolveClusters(opts)
	}
	if opts.Kubeconfig != "" || opts.makesClusters() {
		return nil
	}
	var err error
	if opts.Cluster, err = clusters.Only(ctx, opts.Cluster); err != nil {
		return err
	}
	return a.CheckState(ctx, opts.Cluster)
}

// makesClusters reports whether the suite makes its clusters itself. A suite that
// does not exist is found out later, with a suggestion.
func (o *e2eRunOptions) makesClusters() bool {
	suite, err := plan.Load().Find(o.Suite)
	return err == nil && suite.MakesClusters
}

// resolveClusters resolves the clusters that are made for the run.
func (a *app) resolveClusters(opts *e2eRunOptions) error {
	for i := range opts.clusters {
		flags := opts.flags
		if opts.clusters > 1 {
			flags.Name = fmt.Sprintf("%s-%d", opts.flags.Name, i+1)
		}
		cfg, err := a.resolveCluster(opts.From, opts.file, flags)
		if err != nil {
			return err
		}
		opts.Create = append(opts.Create, cfg)
	}
	return nil
}

// resolveCluster resolves a cluster that is made for a run.
func (a *app) resolveCluster(from *snapshot.Snapshot, file string, flags config.Flags) (*config.Cluster, error) {
	if file == "" && from == nil {
		one, two := 1, 2
		flags.ControlPlanes = cmp.Or(flags.ControlPlanes, &one)
		flags.Workers = cmp.Or(flags.Workers, &two)
	}
	table, err := addons.Load()
	if err != nil {
		return nil, err
	}
	for name, oci := range table.OCIRuntimes() { // pods of specs ask for no RuntimeClass
		if oci == flags.OCIRuntime {
			flags.Addons = append(slices.Clone(flags.Addons), name)
		}
	}
	return a.ConfigFrom(from, flags, file)
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

func (a *app) printPlan(ctx context.Context, r *e2e.Runner, opts *e2eRunOptions) error {
	planned, err := r.Plan(ctx, opts.Options)
	if err != nil {
		return err
	}
	a.notePlan(planned)
	return a.Print(opts.output.Value, planned.Specs, specNames(planned)...)
}

func specNames(planned e2e.Planned) []string {
	var names []string
	for _, s := range planned.Specs {
		names = append(names, s.Name)
	}
	return names
}

// notePlan says how much a run would be.
func (a *app) notePlan(planned e2e.Planned) {
	about := ""
	if planned.Estimate > 0 {
		about = ", about " + status.Short(planned.Estimate)
	}
	serial := 0
	for _, s := range planned.Specs {
		if s.Serial {
			serial++
		}
	}
	a.Reporter().Note("%s, %d of them Serial%s", status.Count(len(planned.Specs), "spec"), serial, about)
	for _, s := range planned.LeftOut {
		a.Reporter().Note("left out: %s: %s", s.Name, s.LeftOut)
	}
}

// stepSummary is the variable with the file in which GitHub's runners look for
// Markdown to show.
const stepSummary = "GITHUB_STEP_SUMMARY"

// tellOutcome prints a document about what has run, with where its page is, and shows it on GitHub's runners.
func (a *app) tellOutcome(opts *e2eRunOptions, d document, page, markdown string) error {
	err := a.printDocument(opts.output.Value, d)
	if err == nil && opts.output.Value != command.FormatJSON {
		_, err = fmt.Fprintln(a.Streams.Out, page)
	}
	if file, ok := a.Deps.LookupEnv(stepSummary); ok && file != "" {
		err = errors.Join(err, appendTo(file, markdown))
	}
	return err
}

func appendTo(file, text string) error {
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("writing the step summary: %w", err)
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}

// verdict is nil for a run that went well, else an error with its exit code.
func verdict(r *report.Report, allowFlaky bool) error {
	s := r.Summarize()
	code := failure.CodeTests
	switch s.Verdict {
	case report.VerdictOK:
		return nil
	case report.VerdictFlaky:
		if allowFlaky {
			return nil
		}
	case report.VerdictIncomplete:
		code = failure.CodeFailed
	case report.VerdictFailed:
	}
	return failure.New(fmt.Sprintf("%s: %s", r.Suite, s.Headline()), failure.Exit(code))
}
