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
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/e2e/certify"
	"github.com/kluster-project/kluster/e2e/expect"
	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/progress"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/component"
	"github.com/kluster-project/kluster/internal/ops/e2erun"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

type e2eRunOptions struct {
	e2erun.Options
	create     bool
	clusters   int
	file       string
	from       command.From
	encrypt    []string
	components []string
	flags      clusterconfig.Flags
	dryRun     bool
	allowFlaky bool
	bundle     string
	// expectations holds paths of files that list known failures, or the keywords "builtin" and
	// "none".
	expectations []string
	product      string
	output       command.Choice

	nodes, controlPlanes, workers int
	source, testBinary            string
	// given holds the flags that were set, with their values.
	given map[string][]string
}

const e2eRunLong = `Run a Kubernetes e2e suite, or the Ginkgo specs of the Go package in DIR, on a cluster. Writes
report.html, report.json, junit.xml and a directory of diagnostics for each failed spec.

Suites: smoke, conformance, node-conformance, pull-request, all, networkpolicy, sig-*, csi, cri,
node, upgrade, kluster. Filters narrow a suite; with all and node, they select from every spec.

The test binary has the cluster's Kubernetes version, unless --test-binary names another version, a
file or a Kubernetes checkout. kluster loads the conformance images and some others into its
clusters, and the nodes pull the rest.

The suite runs on the current cluster unless --cluster, --kubeconfig, --context or --create is set.
--create uses a temporary cluster, and --from restores that cluster from a snapshot. If it saves
time, --create adds clusters that run the Serial specs meanwhile; --clusters sets their number.

--shard splits a suite over CI jobs. Combine their reports with "kluster e2e merge".

--focus and --skip take part of a spec's name, or a regular expression. Arguments after "--" go to
the test binary.

Press Ctrl-C once to let specs clean up and save a partial report, or twice to stop immediately.
Continue an interrupted run with --resume.

--keep-failed saves the cluster when the first spec fails, and prints how to restore it. The file
contains all Secrets and keys, so it is in the report directory only with --encrypt.

Known failures (--expectations) do not fail the run, but unexpected passes do.

--component tests your own build of a component; see "kluster component set".

` + exitStatusHelp

const exitStatusHelp = `Exit status:
  0    all specs passed or failed as expected
  1    some specs could not run
  3    a spec or a check around the suite failed, or a spec passed unexpectedly, or was flaky
       without --allow-flaky
  125  a --component did not compile, so "git bisect run" skips the commit`

const e2eRunExample = `  # Run the smoke suite on the current cluster
  kluster e2e run --suite smoke

  # Run the conformance suite on a temporary cluster
  kluster e2e run --suite conformance --create

  # Run selected specs on a named cluster
  kluster e2e run --suite sig-network --focus 'Services should' --cluster kluster

  # Run any Kubernetes specs, from your checkout of Kubernetes
  kluster e2e run --suite all --label-filter 'DRA && !Slow' --test-binary ~/kubernetes

  # Run your own specs on any cluster
  kluster e2e run ./test/e2e --tags e2e --kubeconfig ~/.kube/config`

// smokeSuite is the default suite.
const smokeSuite = "smoke"

func newE2ERunCmd(a *app, run func(context.Context, *app, *e2eRunOptions) error) *cobra.Command {
	opts := &e2eRunOptions{}
	cmd := &cobra.Command{
		Use:     "run [DIR] [-- TEST_ARGS...]",
		Short:   "Run a test suite on a cluster",
		Long:    e2eRunLong,
		Example: e2eRunExample,
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := opts.setSuite(cmd, args); err != nil {
				return err
			}
			if err := opts.checkSet(cmd); err != nil {
				return err
			}
			if opts.Resume && opts.Dir != "" {
				if err := opts.restoreFlags(cmd, len(args) > len(opts.Args)); err != nil {
					return err
				}
			}
			if err := opts.applyContext(a, cmd); err != nil {
				return err
			}
			if err := opts.applySuiteCluster(cmd); err != nil {
				return err
			}
			opts.applyGiven(cmd)
			if err := opts.checkSnapshots(cmd); err != nil {
				return err
			}
			if err := opts.check(cmd); err != nil {
				return err
			}
			opts.given = givenFlags(cmd, invocationFlags)
			opts.Command = commandLine(cmd, opts.Suite, runFlags)
			opts.Resumed = commandLine(cmd, opts.Suite, []string{"resume", "report-dir"})
			if opts.Shard != nil {
				opts.Shard.Command = shardCommand(cmd, opts)
			}
			if err := opts.resolveTestBinary(a); err != nil {
				return err
			}
			return run(cmd.Context(), a, opts)
		},
	}
	opts.addSpecFlags(cmd)
	opts.addClusterFlags(a, cmd, "with --create: ")
	f := cmd.Flags()
	f.StringSliceVar(&opts.Tags, "tags", nil, "with DIR: Go build `TAGS`, separated by commas")
	f.StringVar(&opts.Cluster, "cluster", "", "cluster name (default: the only or current cluster)")
	f.StringVar(&opts.Kubeconfig, "kubeconfig", "", "kubeconfig `FILE` of an external cluster, or a list of files")
	f.StringVar(&opts.Context, "context", "", "context `NAME` of an external cluster, in --kubeconfig or kubectl's files")
	f.BoolVar(&opts.create, "create", false, "run on a temporary cluster")
	f.StringVar(&opts.flags.Name, "name", "e2e", "with --create: cluster name; the default gets a suffix if it is taken")
	f.IntVar(&opts.clusters, "clusters", 0, "with --create: number of clusters (default: the fastest)")
	f.Var(shardFlag{&opts.Shard}, "shard", "run only one shard of the specs, such as 2/4")
	f.StringVar(&opts.flags.Runtime, "runtime", "", "with --create: container runtime, optionally @VERSION")
	f.StringVar(&opts.flags.OCIRuntime, "oci-runtime", "", "with --create: OCI runtime, optionally @VERSION")
	f.StringVar(&opts.Dir, "report-dir", "", "report `DIR` (default: kluster-e2e-SUITE-TIME)")
	f.BoolVar(&opts.KeepNamespaces, "keep-namespace-on-failure", false, "keep the namespaces of failed specs")
	a.AddFrom(cmd, &opts.from)
	f.BoolVar(&opts.KeepFailed, "keep-failed", false, "snapshot the cluster on the first failure")
	command.AddEncrypt(cmd, &opts.encrypt)
	f.BoolVar(&opts.Resume, "resume", false, "resume the run in --report-dir with its original flags")
	f.StringArrayVar(&opts.expectations, "expectations", nil, "known failures: a `FILE` or builtin (repeatable)")
	f.StringVar(&opts.bundle, "certification-bundle", "", "write a Certified Kubernetes submission to `DIR`")
	f.StringVar(&opts.product, "product", "", "PRODUCT.yaml `FILE` for --certification-bundle")
	command.Common(cmd, "suite", "focus", "skip", "cluster", "create", "report-dir", "resume", "dry-run", "timeout", "output")
	command.Complete(cmd, "cluster", a.Complete.ClusterNames)
	command.Complete(cmd, "runtime", a.Complete.RuntimeNames)
	command.Complete(cmd, "oci-runtime", a.Complete.OciRuntimeNames)
	return cmd
}

// addSpecFlags adds the flags that select specs and control how they run.
func (o *e2eRunOptions) addSpecFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.Suite, "suite", smokeSuite, "`NAME` of the suite to run")
	f.StringVar(&o.Filter.Labels, "label-filter", "", "run specs matching a Ginkgo label `QUERY`")
	f.StringArrayVar(&o.Filter.Focus, "focus", nil, "run specs matching a name or `REGEXP` (repeatable)")
	f.StringArrayVar(&o.CSIDrivers, "csi-driver", nil, "with --suite csi: driver add-on or `FILE` (repeatable)")
	f.StringArrayVar(&o.Filter.Skip, "skip", nil, "skip specs matching a name or `REGEXP` (repeatable)")
	f.Var((*procsFlag)(&o.Procs), "procs", "parallel processes per cluster")
	f.BoolVar(&o.dryRun, "dry-run", false, "list the specs without running them")
	f.DurationVar(&o.Timeout, "timeout", 0, "timeout for all specs, including reruns (default: 24h)")
	f.Int64Var(&o.Seed, "seed", 0, "seed for the spec order (default: random)")
	f.IntVar(&o.RerunFailed, "rerun-failed", 0, "rerun failed specs serially, up to `N` times")
	f.BoolVar(&o.allowFlaky, "allow-flaky", false, "succeed if failed specs pass on a rerun")
	f.StringVar(&o.testBinary, "test-binary", "", "e2e.test to run: a `FILE`, a Kubernetes version or a checkout")
	f.StringVar(&o.source, "source", nodeimage.SourceAuto, "test binary source: release, modules or auto")
	command.AddOutput(cmd, &o.output, command.FormatText)
	command.Complete(cmd, "suite", suiteNames)
}

// addClusterFlags adds the flags that configure the clusters created for a test run. The "when"
// argument is prepended to each flag's usage text.
func (o *e2eRunOptions) addClusterFlags(a *app, cmd *cobra.Command, when string) {
	f := cmd.Flags()
	f.StringVarP(&o.file, "config", "f", "", when+"cluster config `FILE`")
	f.IntVar(&o.nodes, "nodes", 0, when+"total number of nodes, as in kluster create")
	f.IntVar(&o.controlPlanes, "control-planes", 1, when+"number of control planes")
	f.IntVar(&o.workers, "workers", 2, when+"number of workers")
	f.StringVar(&o.flags.KubernetesVersion, "kubernetes-version", "", when+"Kubernetes version")
	f.StringArrayVar(&o.flags.Set, "set", nil, when+"set a config `FIELD=VALUE` (repeatable)")
	f.StringArrayVar(&o.components, "component", nil, when+"local build, as `NAME=PATH` (repeatable)")
	command.Complete(cmd, "kubernetes-version", a.Complete.KubernetesVersions)
}

// splitArgs separates the optional directory from the test binary's arguments. Those follow "--" and
// start with a flag, so a directory may follow "--" too.
func splitArgs(args []string, dash int) (dirs, testArgs []string) {
	if dash < 0 {
		return args, nil
	}
	for dash < len(args) && !isFlag(args[dash]) {
		dash++
	}
	return args[:dash], args[dash:]
}

func isFlag(arg string) bool {
	info, err := os.Stat(arg)
	isDir := err == nil && info.IsDir()
	return strings.HasPrefix(arg, "-") && !isDir
}

// setSuite sets the suite from the optional directory argument, and the test binary's arguments.
func (o *e2eRunOptions) setSuite(cmd *cobra.Command, args []string) error {
	args, o.Args = splitArgs(args, cmd.ArgsLenAtDash())
	if err := command.AtMost(1)(cmd, args); err != nil {
		return err
	}
	if len(args) == 0 {
		return nil
	}
	if cmd.Flags().Changed("suite") {
		return command.UsageError(cmd, "specify either a directory or --suite, not both")
	}
	if _, err := os.Stat(args[0]); err != nil && slices.Contains(plan.Load().Names(), args[0]) {
		return failure.New(args[0]+" is a suite, not a directory", failure.Exit(failure.CodeUsage),
			failure.Hint("run: %s --suite %s", cmd.CommandPath(), args[0]))
	}
	o.Suite = dirOf(args[0])
	return nil
}

// checkSet compares --set with the flags that the user typed. Call it before any others are filled in.
func (o *e2eRunOptions) checkSet(cmd *cobra.Command) error {
	typed := o.flags
	if !cmd.Flags().Changed("name") {
		typed.Name = ""
	}
	return command.CheckSet(cmd, typed)
}

// applySuiteCluster sets --create and the default cluster flags if the suite defines its own
// cluster. It ignores an unknown suite, because a later check reports it with a suggestion.
func (o *e2eRunOptions) applySuiteCluster(cmd *cobra.Command) error {
	suite, err := plan.Load().Find(o.Suite)
	switch {
	case err != nil || suite.Cluster == nil:
		return nil //nolint:nilerr // reported later
	case suite.OneNode && (o.Cluster != "" || o.Kubeconfig != ""):
		return command.UsageError(cmd, "suite %s runs on a dedicated node: remove --cluster and --kubeconfig", suite.Name)
	case !suite.OneNode && (o.Kubeconfig != "" || o.clusters > 1):
		return command.UsageError(cmd, "suite %s requires a single kluster cluster: remove --kubeconfig and --clusters", suite.Name)
	case o.Cluster != "":
		return nil
	}
	flags := map[string]string{"create": "true"}
	if o.file == "" && o.from.Ref == "" {
		maps.Copy(flags, suite.Cluster)
	}
	if cmd.Flags().Changed("nodes") {
		delete(flags, "control-planes")
		delete(flags, "workers")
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

// applyGiven applies the node counts and --source, but only if the user set them.
func (o *e2eRunOptions) applyGiven(cmd *cobra.Command) {
	o.flags.Nodes = command.Given(cmd, "nodes", &o.nodes)
	o.flags.ControlPlanes = command.Given(cmd, "control-planes", &o.controlPlanes)
	o.flags.Workers = command.Given(cmd, "workers", &o.workers)
	if cmd.Flags().Changed("source") {
		o.Source = o.source
	}
}

func suiteNames(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return plan.Load().Names(), cobra.ShellCompDirectiveNoFileComp
}

// dirOf adds "./" to arg if needed, so that the directory cannot be mistaken for a suite name.
func dirOf(arg string) string {
	if filepath.IsAbs(arg) || arg == "." {
		return arg
	}
	return "." + string(filepath.Separator) + filepath.Clean(arg)
}

// check rejects invalid flag combinations.
func (o *e2eRunOptions) check(cmd *cobra.Command) error {
	if o.Cluster != "" && o.Kubeconfig != "" || o.create && o.Cluster+o.Kubeconfig != "" {
		return command.UsageError(cmd, "--cluster, --kubeconfig and --create are mutually exclusive")
	}
	for _, name := range []string{"name", "clusters", "config", "nodes", "control-planes", "workers", "kubernetes-version", "runtime", "oci-runtime", "set", "component"} {
		if cmd.Flags().Changed(name) && !o.create {
			return command.UsageError(cmd, "--%s requires --create", name)
		}
	}
	switch {
	case o.clusters > 1 && o.file == "-":
		return command.UsageError(cmd, "--config - cannot be used with multiple clusters")
	case o.create && o.KeepNamespaces:
		return command.UsageError(cmd, "--keep-namespace-on-failure cannot be used with --create, which deletes the cluster; run kluster create first")
	case len(o.Tags) > 0 && o.Suite != dirOf(o.Suite):
		return command.UsageError(cmd, "--tags requires the directory of a Go package")
	case cmd.Flags().Changed("clusters") && o.clusters < 1:
		return command.UsageError(cmd, "--clusters %d: must be at least 1", o.clusters)
	case (o.bundle == "") != (o.product == ""):
		return command.UsageError(cmd, "--certification-bundle and --product must be used together")
	case o.bundle != "" && len(o.expectations) > 0:
		return command.UsageError(cmd, "--expectations cannot be used with --certification-bundle")
	case o.Resume && o.Dir == "":
		return command.UsageError(cmd, "--resume requires --report-dir")
	}
	return o.checkSpecs(cmd)
}

// checkSpecs validates --rerun-failed and --timeout, and parses --component.
func (o *e2eRunOptions) checkSpecs(cmd *cobra.Command) (err error) {
	switch {
	case o.RerunFailed < 0:
		return command.UsageError(cmd, "--rerun-failed %d: must not be negative", o.RerunFailed)
	case o.Timeout < 0:
		return command.UsageError(cmd, "--timeout %v: must not be negative", o.Timeout)
	}
	o.Components, err = parseComponents(o.components)
	return err
}

func parseComponents(args []string) ([]component.Source, error) {
	sources, err := component.ParseSources(args)
	if err != nil {
		return sources, err
	}
	for _, s := range sources {
		if err := component.CheckName(s.Name); err != nil {
			return sources, err
		}
	}
	return sources, nil
}

func runE2E(ctx context.Context, a *app, opts *e2eRunOptions) error {
	env, err := a.Env(ctx)
	clusters := e2erun.ClustersOf(env)
	if err != nil {
		if opts.Kubeconfig == "" {
			return err
		}
		clusters = e2erun.WithoutEngine(err)
	}
	if opts.bundle != "" {
		product, err := certify.LoadProduct(opts.product)
		if err != nil {
			return command.BadInput("--product: %w", err)
		}
		if err := product.Check(); err != nil {
			return command.BadInput("--product %s: %w", opts.product, err)
		}
		opts.Certification = &e2erun.Certification{Dir: opts.bundle, Product: product}
	}
	if opts.Expectations, err = expect.Load(opts.expectations...); err != nil {
		return fmt.Errorf("--expectations: %w", err)
	}
	if err := openSnapshots(ctx, a, opts); err != nil {
		return err
	}
	defer opts.From.Close()
	if err := resolveTarget(ctx, a, env, opts); err != nil {
		return err
	}
	r, err := e2eRunner(a, clusters)
	if err != nil {
		return err
	}
	if opts.dryRun {
		return printPlan(ctx, a, r, opts)
	}
	opts.resolveDir("e2e")
	opts.Resumed = append(opts.Resumed, "--resume", "--report-dir", opts.Dir)
	opts.Flags = opts.recordedFlags()
	opts.Show = func(seconds map[string]float64) e2erun.Shown { return showSpecs(a, seconds) }
	kill, done := command.Killed(ctx)
	defer done()
	opts.Kill = kill
	got, err := r.Run(ctx, opts.Options)
	a.Close()
	if got == nil {
		return err
	}
	return errors.Join(verdict(got, opts.allowFlaky), printOutcome(a, opts, got, "report: "+filepath.Join(opts.Dir, e2erun.HTMLFile), got.Markdown()), err)
}

func e2eRunner(a *app, clusters e2erun.Clusters) (*e2erun.Runner, error) {
	cache, err := a.Deps.CacheDir()
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("finding the kluster binary: %w", err)
	}
	return &e2erun.Runner{Clusters: clusters, Reporter: a.Reporter(), CacheDir: cache, Binary: self}, nil
}

// resolveDir makes the report directory absolute. The default is kluster-KIND-SUITE-TIME.
func (o *e2eRunOptions) resolveDir(kind string) {
	generated := fmt.Sprintf("kluster-%s-%s-%s", kind, filepath.Base(absolute(o.Suite)), time.Now().Format("20060102-150405"))
	o.Dir = absolute(cmp.Or(o.Dir, generated))
}

// showSpecs starts the display of spec progress, on the same screen as the setup steps.
func showSpecs(a *app, seconds map[string]float64) e2erun.Shown {
	d := progress.New(a.Screen(), seconds)
	return &specDisplay{d, a.RedirectMessages(d.Note)}
}

// specDisplay is the spec progress display. It also shows interrupt messages while it is open.
type specDisplay struct {
	*progress.Display
	restore func()
}

// Close closes the display.
func (s *specDisplay) Close() {
	s.restore()
	s.Display.Close()
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

func printPlan(ctx context.Context, a *app, r *e2erun.Runner, opts *e2eRunOptions) error {
	planned, err := r.Plan(ctx, opts.Options)
	if err != nil {
		return err
	}
	notePlan(a, planned)
	return a.Print(opts.output.Value, planned.Specs, specNames(planned)...)
}

func specNames(planned e2erun.Planned) []string {
	return runner.Plan{Specs: planned.Specs}.GinkgoNames()
}

// notePlan prints the spec count, the estimated duration and the excluded specs.
func notePlan(a *app, planned e2erun.Planned) {
	about := ""
	if planned.Estimate > 0 {
		about = ", about " + status.Short(planned.Estimate)
	}
	if planned.Clusters > 1 {
		about += " on " + status.Count(planned.Clusters, "cluster")
	}
	serial := len(xslices.Filter(planned.Specs, func(s runner.Spec) bool { return s.Serial }))
	a.Reporter().Note("%s (%d Serial)%s", status.Count(len(planned.Specs), "spec"), serial, about)
	for _, s := range planned.LeftOut {
		a.Reporter().Note("excluded: %s: %s", s.Name, s.LeftOut)
	}
}

// stepSummary is the environment variable that names the GitHub Actions job summary file.
const stepSummary = "GITHUB_STEP_SUMMARY"

// printOutcome prints a report or comparison, and the path of its HTML page. On GitHub Actions, it
// also appends the Markdown version to the job summary.
func printOutcome(a *app, opts *e2eRunOptions, d document, page, markdown string) error {
	err := printDocument(a, opts.output.Value, d)
	if err == nil && !command.IsData(opts.output.Value) {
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
		return fmt.Errorf("writing GitHub step summary: %w", err)
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}

// verdict returns nil if the run succeeded, or an error that carries the exit status.
func verdict(r *report.Report, allowFlaky bool) error {
	s := r.Summarize()
	return verdictError(s.Verdict, allowFlaky, r.Suite+": "+s.Headline())
}

// verdictError returns nil if v counts as success, or an error with the exit status for v.
func verdictError(v report.Verdict, allowFlaky bool, message string) error {
	switch {
	case v == report.VerdictOK, v == report.VerdictFlaky && allowFlaky:
		return nil
	case v == report.VerdictIncomplete:
		return failure.New(message, failure.Exit(failure.CodeFailed))
	}
	return failure.New(message, failure.Exit(failure.CodeTests))
}
