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
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cri"
	"github.com/kluster-project/kluster/internal/e2e"
	"github.com/kluster-project/kluster/internal/failure"
)

// e2eMatrixOptions are the flags and arguments of "e2e matrix".
type e2eMatrixOptions struct {
	e2eRunOptions
	runtimes, ociRuntimes, over []string
	atOnce                      int
	fields                      []matrixField // of all three
}

const e2eMatrixLong = `Runs one suite on a cluster for each combination of values, and compares the
reports. The clusters are made for their runs, with the same seed, and deleted
after them.

--over FIELD=VALUES names a field of the configuration and its values: runtime,
oci-runtime, kubernetes, cni, kube-proxy, ip-family, or any other as in a file,
such as hardened=true,false. --runtimes and --oci-runtimes are short for it.
Without any of these it goes over all container runtimes. Where results differ,
the comparison names the field that they depend on.

Each run has a folder of its own in --report-dir, with all that "e2e run"
writes; comparison.html, comparison.json and comparison.txt are beside them. A
combination that could not run is named there, with the reason.

Specs that are known to fail on a runtime (--expectations) do not fail its run;
those of them that pass do: the list is out of date then.

The exit code is 0 when all specs of all combinations passed or failed as
expected; 3 when others failed, passed unexpectedly or, unless --allow-flaky is
given, passed only when run again; 1 when not all could run. An interruption
writes what there is; "kluster e2e run --resume" takes up the run that was cut.`

const e2eMatrixExample = `  kluster e2e matrix --over kubernetes=v1.36.8,v1.37.3 --over kube-proxy=iptables,nftables
  kluster e2e matrix --runtimes containerd,cri-dockerd,cri-o
  kluster e2e matrix --oci-runtimes runc,crun --suite sig-node --focus Probing
  kluster e2e matrix --runtimes containerd,cri-o --suite conformance --at-once 2`

func newE2EMatrixCmd(a *app, run func(context.Context, *app, *e2eMatrixOptions) error) *cobra.Command {
	opts := &e2eMatrixOptions{}
	cmd := &cobra.Command{
		Use:     "matrix [FOLDER]",
		Short:   "Run a test suite on clusters that differ and compare the results",
		Long:    e2eMatrixLong,
		Example: e2eMatrixExample,
		Args:    command.AtMost(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := opts.suiteOf(cmd, args); err != nil {
				return err
			}
			if err := opts.ownCluster(cmd); err != nil {
				return err
			}
			opts.take(cmd)
			if err := opts.check(cmd); err != nil {
				return err
			}
			opts.given = givenFlags(cmd, slices.Concat(ofOneCommand, ofMatrix))
			opts.Command = commandLine(cmd, opts.Suite, slices.Concat(ofOneRun, ofMatrix))
			return run(cmd.Context(), a, opts)
		},
	}
	opts.addSpecFlags(cmd)
	opts.addClusterFlags(a, cmd, "")
	f := cmd.Flags()
	f.StringSliceVar(&opts.runtimes, "runtimes", cri.Names(), "container runtimes, with commas; not the default beside --over")
	f.StringSliceVar(&opts.ociRuntimes, "oci-runtimes", nil, "OCI runtimes to combine each with, of "+strings.Join(cri.OCINames(), ", ")+" (default: the clusters' own)")
	f.StringArrayVar(&opts.over, "over", nil, "`FIELD=VALUES` of the configuration to combine, the values with commas (repeatable)")
	f.IntVar(&opts.atOnce, "at-once", 1, "how many combinations run at once")
	f.StringVar(&opts.flags.Name, "name", "e2e", "what the names of the clusters begin with")
	f.StringVar(&opts.Dir, "report-dir", "", "`FOLDER` of the reports (default: kluster-matrix-SUITE-TIME)")
	f.StringArrayVar(&opts.expectations, "expectations", []string{expect.BuiltIn}, "`FILE` of failures that are known of a runtime, in place of kluster's own list, or none (repeatable)")
	command.Complete(cmd, "runtimes", a.RuntimeNames)
	command.Complete(cmd, "oci-runtimes", a.OciRuntimeNames)
	return cmd
}

// ofMatrix are flags that say nothing of one of the runs.
var ofMatrix = []string{"runtimes", "oci-runtimes", "over", "at-once", "name"}

// check refuses what no matrix can be made of, before anything is done.
func (o *e2eMatrixOptions) check(cmd *cobra.Command) error {
	switch {
	case o.atOnce < 1:
		return command.UsageError(cmd, "--at-once %d: must be at least 1", o.atOnce)
	case o.file == "-":
		return command.UsageError(cmd, "--config -: standard input can be read for one cluster only")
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
	clusters, err := a.Manager(ctx)
	if err != nil {
		return err
	}
	cache, err := a.Deps.CacheDir()
	if err != nil {
		return err
	}
	r, err := a.e2eRunner(clusters, cache)
	if err != nil {
		return err
	}
	if err := opts.findDir("matrix"); err != nil {
		return err
	}
	opts.Procs = int(opts.procs)
	m := e2e.MatrixOptions{Options: opts.Options, Combinations: a.combinations(opts), AtOnce: opts.atOnce}
	if opts.dryRun {
		return a.printMatrixPlan(ctx, r, opts, m)
	}
	if err := a.RaiseInotify(ctx); err != nil {
		return err
	}
	m.Show = a.showSpecs
	kill, done := command.Killed(ctx)
	defer done()
	m.Kill = kill
	got, err := r.Matrix(ctx, m)
	a.Close()
	if got == nil {
		return err
	}
	told := a.tellOutcome(&opts.e2eRunOptions, got.Comparison, "comparison: "+filepath.Join(opts.Dir, e2e.ComparisonHTMLFile), matrixMarkdown(got, opts.Suite))
	return errors.Join(matrixVerdict(got, opts.allowFlaky), told, err)
}

// plannedCombination is a combination as a dry run shows it.
type plannedCombination struct {
	Name       string            `json:"name"`
	Fields     map[string]string `json:"fields"`
	Runtime    string            `json:"runtime"`
	OCIRuntime string            `json:"ociRuntime,omitempty"`
	Cluster    string            `json:"cluster,omitempty"`
	Nodes      int               `json:"nodes,omitempty"`
	// Refused says why it cannot run, and Limits what its runtime cannot do.
	Refused string   `json:"refused,omitempty"`
	Limits  []string `json:"limits,omitempty"`
}

func (a *app) printMatrixPlan(ctx context.Context, r *e2e.Runner, opts *e2eMatrixOptions, m e2e.MatrixOptions) error {
	planned, err := r.PlanMatrix(ctx, m)
	if err != nil {
		return err
	}
	a.notePlan(planned)
	a.Close()
	var combinations []plannedCombination
	for _, c := range m.Combinations {
		combinations = append(combinations, plannedOf(c))
	}
	if opts.output.Value == command.FormatJSON {
		return command.PrintJSON(a.Streams.Out, struct {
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
	return a.PrintNames(specNames(planned), nil)
}

func plannedOf(c e2e.Combination) plannedCombination {
	p := plannedCombination{Name: c.Name, Fields: c.Fields, Runtime: cmp.Or(c.Fields["runtime"], c.Runtime), OCIRuntime: c.Fields["oci-runtime"]}
	if known, err := cri.Get(p.Runtime); err == nil {
		p.Limits = known.Limits
	}
	if c.Cluster == nil {
		p.Refused = c.Refused.Error()
		return p
	}
	p.Cluster, p.Nodes = c.Cluster.Name, len(c.Cluster.Nodes)
	return p
}

// matrixMarkdown shows the comparison, and each of the reports.
func matrixMarkdown(m *e2e.Matrix, suite string) string {
	text := fmt.Sprintf("## e2e matrix %s\n\n````text\n%s````\n", suite, m.Comparison.Text())
	for _, o := range m.Outcomes {
		if o.Report != nil {
			text += fmt.Sprintf("\n## %s\n\n%s", o.Combination.Name, o.Report.Markdown())
		}
	}
	return text
}

// severity orders verdicts as the exit code of several runs does: the worst first.
var severity = []report.Verdict{report.VerdictFailed, report.VerdictIncomplete, report.VerdictFlaky, report.VerdictOK}

// matrixVerdict is nil if all runs went well, else the worst of their verdicts, with
// its exit code. One that has no report is not complete.
func matrixVerdict(m *e2e.Matrix, allowFlaky bool) error {
	worst := report.VerdictOK
	var words []string
	for _, o := range m.Outcomes {
		verdict, said := report.VerdictIncomplete, "did not run"
		if o.Report != nil {
			s := o.Report.Summarize()
			verdict, said = s.Verdict, s.Headline()
		}
		if verdict == report.VerdictFlaky && allowFlaky {
			verdict = report.VerdictOK
		}
		if verdict != report.VerdictOK {
			words = append(words, o.Combination.Name+": "+said)
		}
		if slices.Index(severity, verdict) < slices.Index(severity, worst) {
			worst = verdict
		}
	}
	if worst == report.VerdictOK {
		return nil
	}
	code := failure.CodeTests
	if worst == report.VerdictIncomplete {
		code = failure.CodeFailed
	}
	return failure.New(strings.Join(words, "; "), failure.Exit(code))
}
