package e2ecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/e2e/expect"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/e2erun"
	"github.com/kluster-project/kluster/internal/ops/usercheck"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

type e2eMatrixOptions struct {
	// fixed maps the fields that the user set for all runs to their flags.
	fixed map[string]string

	e2eRunOptions
	runtimes, ociRuntimes, over []string
	atOnce                      int
	testCommand                 string
	fields                      []matrixField // parsed from runtimes, ociRuntimes and over
	mayRename                   bool          // the user did not choose the clusters' names
}

const e2eMatrixLong = `Run a test suite or your own test command once per combination of cluster settings, and compare the
results. Each run gets a temporary cluster, and all runs use the same seed.

--over takes runtime, oci-runtime, kubernetes, cni, kube-proxy, ip-family or any other config field,
such as hardened=true,false. It also takes component.NAME, whose values are "stock" or the paths of
local builds. --runtimes and --oci-runtimes are shorthands for --over. Without --over or --runtimes,
all container runtimes are tested. A runtime may have a version, such as containerd@1.7.

--command runs a shell command line instead of a suite, after the add-ons and the prepare section of
--config are ready. $KUBECONFIG selects the cluster, $KLUSTER_MATRIX names the combination, and
variables such as $KLUSTER_MATRIX_RUNTIME hold its values. If the command fails or the application
does not become ready, the run fails and saves the cluster's logs. --timeout limits the prepare
section (default: 10m) and the command (default: none) separately.

Each run writes its report to a subdirectory of --report-dir. The comparison.html, .json and .txt
files show which field each difference depends on, and why any combination could not run. Partial
results are saved on Ctrl-C; continue an unfinished suite with "kluster e2e run --resume".

Known failures (--expectations) do not fail a run, but unexpected passes do.

` + exitStatusHelp

const e2eMatrixExample = `  # Compare container runtimes
  kluster e2e matrix --runtimes containerd,cri-dockerd,cri-o

  # Run your own test against your application on each runtime
  kluster e2e matrix --runtimes containerd@1.7,containerd,cri-o -f app.yaml --command ./test.sh

  # Test two Kubernetes versions with two kube-proxy modes
  kluster e2e matrix --over kubernetes=v1.36.8,v1.37.3 --over kube-proxy=iptables,nftables

  # Run the probe specs on two OCI runtimes
  kluster e2e matrix --oci-runtimes runc,crun --suite sig-node --focus Probing

  # Compare your runc with the stock one
  kluster e2e matrix --over component.runc=stock,./runc

  # Run two combinations in parallel
  kluster e2e matrix --runtimes containerd,cri-o --suite conformance --at-once 2`

func newE2EMatrixCmd(a *app, run func(context.Context, *app, *e2eMatrixOptions) error) *cobra.Command {
	opts := &e2eMatrixOptions{}
	cmd := &cobra.Command{
		Use:     "matrix [DIR] [-- TEST_ARGS...]",
		Short:   "Run a test suite or command across cluster configurations",
		Long:    e2eMatrixLong,
		Example: e2eMatrixExample,
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := opts.checkTestCommand(cmd, args); err != nil {
				return err
			}
			if err := opts.setSuite(cmd, args); err != nil {
				return err
			}
			if err := opts.checkSet(cmd); err != nil {
				return err
			}
			opts.fixed = opts.fixedFields()
			if err := opts.applySuiteCluster(cmd); err != nil {
				return err
			}
			opts.applyGiven(cmd)
			if err := opts.check(cmd); err != nil {
				return err
			}
			opts.mayRename = !cmd.Flags().Changed("name")
			opts.given = givenFlags(cmd, slices.Concat(invocationFlags, matrixFlags))
			opts.Command = commandLine(cmd, opts.Suite, slices.Concat(runFlags, matrixFlags))
			if err := opts.resolveTestBinary(a); err != nil {
				return err
			}
			return run(cmd.Context(), a, opts)
		},
	}
	opts.addSpecFlags(cmd)
	opts.addClusterFlags(a, cmd, "")
	f := cmd.Flags()
	f.StringSliceVar(&opts.runtimes, "runtimes", cri.Names(), "runtimes to test")
	f.StringSliceVar(&opts.ociRuntimes, "oci-runtimes", nil, "OCI runtimes to test: "+strings.Join(cri.OCINames(), ", "))
	f.StringArrayVar(&opts.over, "over", nil, "config field and values to test, as `FIELD=VALUES` (repeatable)")
	f.StringVar(&opts.testCommand, "command", "", "shell `COMMAND` to run instead of a suite")
	f.IntVar(&opts.atOnce, "at-once", 1, "number of parallel runs")
	f.StringVar(&opts.flags.Name, "name", "e2e", "cluster name prefix")
	f.StringVar(&opts.Dir, "report-dir", "", "report `DIR` (default: kluster-matrix-SUITE-TIME)")
	f.StringArrayVar(&opts.expectations, "expectations", []string{expect.BuiltIn}, "known failures: `FILE`, builtin or none")
	command.Common(cmd, "suite", "focus", "command", "config", "runtimes", "over", "report-dir", "dry-run", "timeout", "output")
	command.Complete(cmd, "runtimes", a.Complete.RuntimeNames)
	command.Complete(cmd, "oci-runtimes", a.Complete.OciRuntimeNames)
	return cmd
}

// matrixFlags lists the flags that apply to the whole matrix and are not passed to individual runs.
var matrixFlags = []string{"runtimes", "oci-runtimes", "over", "at-once", "name"}

// suiteFlags lists the flags that apply only to suites.
var suiteFlags = []string{
	"suite", "label-filter", "focus", "skip", "csi-driver", "procs", "seed", "rerun-failed", "allow-flaky", "source",
	"expectations", "test-binary",
}

// checkTestCommand rejects the flags and arguments that would have no effect with --command.
func (o *e2eMatrixOptions) checkTestCommand(cmd *cobra.Command, args []string) error {
	if !cmd.Flags().Changed("command") {
		return nil
	}
	if strings.TrimSpace(o.testCommand) == "" {
		return command.UsageError(cmd, "--command must not be empty")
	}
	if len(args) > 0 {
		return command.UsageError(cmd, "unexpected argument %q: quote the whole command, as in --command './test.sh -v'", args[0])
	}
	if name, found := xslices.Find(suiteFlags, cmd.Flags().Changed); found {
		return command.UsageError(cmd, "--%s cannot be used with --command: it applies only to suites", name)
	}
	if err := usercheck.CheckRunnable(cmd.Context(), o.testCommand); err != nil {
		return fmt.Errorf("--command: %w", err)
	}
	o.Suite, o.expectations = e2erun.CommandSuite, nil
	return nil
}

// check validates the flags and parses which configuration fields vary between the runs.
func (o *e2eMatrixOptions) check(cmd *cobra.Command) error {
	switch {
	case o.atOnce < 1:
		return command.UsageError(cmd, "--at-once %d: must be at least 1", o.atOnce)
	case o.file == "-":
		return command.UsageError(cmd, "--config - cannot be used with multiple clusters")
	}
	var err error
	if o.fields, err = o.matrixFields(cmd); err != nil {
		return err
	}
	return o.checkSpecs(cmd)
}

func runE2EMatrix(ctx context.Context, a *app, opts *e2eMatrixOptions) error {
	var err error
	if opts.Expectations, err = expect.Load(opts.expectations...); err != nil {
		return fmt.Errorf("--expectations: %w", err)
	}
	env, err := a.Env(ctx)
	if err != nil {
		return err
	}
	r, err := e2eRunner(a, e2erun.ClustersOf(env))
	if err != nil {
		return err
	}
	r.Commands = e2erun.CommandSupportOf(env)
	opts.resolveDir("matrix")
	m := e2erun.MatrixOptions{
		Options: opts.Options, Combinations: combinations(a, opts), TestCommand: opts.testCommand, AtOnce: opts.atOnce,
	}
	if opts.dryRun {
		return printMatrixPlan(ctx, a, r, opts, m)
	}
	m.Show = func(seconds map[string]float64) e2erun.Shown { return showSpecs(a, seconds) }
	kill, done := command.Killed(ctx)
	defer done()
	m.Kill = kill
	got, err := r.Matrix(ctx, m)
	a.Close()
	if got == nil {
		return err
	}
	printErr := printOutcome(a, &opts.e2eRunOptions, got.Comparison, "comparison: "+filepath.Join(opts.Dir, e2erun.ComparisonHTMLFile), matrixMarkdown(got, opts.Suite))
	verdict := matrixVerdict(got, opts.allowFlaky)
	if opts.testCommand != "" {
		verdict = withEvidence(verdict, got, opts.Dir)
	}
	return errors.Join(verdict, printErr, err)
}

// plannedCombination describes one combination of matrix values in the --dry-run output.
type plannedCombination struct {
	Name       string            `json:"name"`
	Fields     map[string]string `json:"fields"`
	Runtime    string            `json:"runtime"`
	OCIRuntime string            `json:"ociRuntime,omitempty"`
	Cluster    string            `json:"cluster,omitempty"`
	Nodes      int               `json:"nodes,omitempty"`
	// Refused is the reason why the combination cannot run. Limits lists the limitations of its
	// container runtime.
	Refused string   `json:"refused,omitempty"`
	Limits  []string `json:"limits,omitempty"`
}

func printMatrixPlan(ctx context.Context, a *app, r *e2erun.Runner, opts *e2eMatrixOptions, m e2erun.MatrixOptions) error {
	if m.TestCommand != "" {
		r.Rehearse(ctx, m.Combinations)
	}
	planned, err := r.PlanMatrix(ctx, m)
	if err != nil {
		return err
	}
	if m.TestCommand == "" {
		notePlan(a, planned)
	}
	a.Close()
	config, err := a.Deps.Config()
	if err != nil {
		return err
	}
	combinations := xslices.Map(m.Combinations, func(c e2erun.Combination) plannedCombination {
		return plannedOf(c, config.RuntimeVersions)
	})
	if command.IsData(opts.output.Value) {
		return command.PrintData(a.Streams.Out, opts.output.Value, struct {
			Combinations []plannedCombination `json:"combinations"`
			Specs        []runner.Spec        `json:"specs"`
		}{combinations, command.ListOf(planned.Specs)})
	}
	t := command.Table{Head: []string{"COMBINATION", "CLUSTER", "NODES", "REMARKS"}}
	for _, c := range combinations {
		remarks := strings.Join(c.Limits, "; ")
		if c.Refused != "" {
			remarks = "cannot run: " + strings.Join(strings.Fields(c.Refused), " ")
		}
		t.Rows = append(t.Rows, []string{c.Name, c.Cluster, fmt.Sprint(c.Nodes), remarks})
	}
	if err := t.Print(a.Streams.Out); err != nil {
		return err
	}
	return a.PrintNames(command.FormatName, specNames(planned), nil)
}

func plannedOf(c e2erun.Combination, known cri.KnownVersions) plannedCombination {
	p := plannedCombination{Name: c.Name, Fields: c.Fields, Runtime: cmp.Or(c.Fields["runtime"], c.Runtime), OCIRuntime: c.Fields["oci-runtime"]}
	var versions cri.Versions
	if c.Cluster == nil {
		p.Refused = c.Refused.Error()
	} else {
		p.Runtime, p.Cluster, p.Nodes = c.Cluster.RuntimeText(), c.Cluster.Name, len(c.Cluster.Nodes)
		versions, _ = known.Resolve(c.Cluster.Versions) // the configuration is valid
	}
	if choice, err := cri.Choose(c.Runtime, "", versions); err == nil {
		p.Limits = choice.Features().Limitations
	}
	return p
}

// matrixMarkdown renders the comparison and each report as Markdown.
func matrixMarkdown(m *e2erun.Matrix, suite string) string {
	text := fmt.Sprintf("## e2e matrix %s\n\n````text\n%s````\n", suite, m.Comparison.Text())
	for _, o := range m.Outcomes {
		if o.Report != nil {
			text += fmt.Sprintf("\n## %s\n\n%s", o.Combination.Name, o.Report.Markdown())
		}
	}
	return text
}

// severity lists the verdicts from worst to best. The worst verdict determines the exit status.
var severity = []report.Verdict{report.VerdictFailed, report.VerdictIncomplete, report.VerdictFlaky, report.VerdictOK}

// matrixVerdict returns nil if every run succeeded, or an error with the exit status of the worst
// verdict. A run without a report counts as incomplete.
func matrixVerdict(m *e2erun.Matrix, allowFlaky bool) error {
	worst := slices.Index(severity, report.VerdictOK)
	var messages []string
	for _, o := range m.Outcomes {
		verdict, headline := report.VerdictIncomplete, "did not run"
		if o.Report != nil {
			s := o.Report.Summarize()
			verdict, headline = s.Verdict, s.Headline()
			if o.Report.Suite == e2erun.CommandSuite {
				headline, _, _ = strings.Cut(o.Report.Specs[0].Message(), "\n")
			}
		}
		if err := verdictError(verdict, allowFlaky, o.Combination.Name+": "+headline); err != nil {
			messages = append(messages, err.Error())
			worst = min(worst, slices.Index(severity, verdict))
		}
	}
	return verdictError(severity[worst], allowFlaky, strings.Join(messages, "; "))
}

// withEvidence adds the evidence of each failed test command to a verdict.
func withEvidence(verdict error, m *e2erun.Matrix, dir string) error {
	for _, o := range m.Outcomes {
		if o.Report == nil {
			continue
		}
		if failed := o.Report.Specs[0].Failure(); failed != nil && failed.Evidence != "" {
			evidence := filepath.Join(dir, o.Combination.Name, failed.Evidence)
			verdict = failure.With(verdict, failure.Hint("see the evidence of %s in %s", o.Combination.Name, evidence))
		}
	}
	return verdict
}
