package e2ecmd

import (
	"errors"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/e2e/expect"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/e2erun"
)

const e2eMergeLong = `Combine the reports of "kluster e2e run --shard" into one report.html, report.json and junit.xml,
with the evidence of all failed specs. REPORT is a report directory or a report.json file.

Nothing is written if a shard is missing, repeated or from another plan. The known failures that the
shards were run with still apply, unless --expectations replaces them.

Exit status:
  0  all specs passed or failed as expected
  1  some specs did not run
  2  the reports are not all the shards of one plan
  3  a spec failed, passed unexpectedly, or was flaky without --allow-flaky`

const e2eMergeExample = `  # Run two shards, usually in separate CI jobs, and merge them
  kluster e2e run --suite conformance --create --shard 1/2 --report-dir shards/1
  kluster e2e run --suite conformance --create --shard 2/2 --report-dir shards/2
  kluster e2e merge shards/* --report-dir report`

func newE2EMergeCmd(a *app) *cobra.Command {
	opts := &e2eRunOptions{}
	cmd := &cobra.Command{
		Use:     "merge REPORT...",
		Short:   "Merge the reports of a sharded run",
		Long:    e2eMergeLong,
		Example: e2eMergeExample,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return command.UsageError(cmd, "the report of each shard is required")
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error { return runE2EMerge(a, opts, args) },
	}
	f := cmd.Flags()
	f.StringVar(&opts.Dir, "report-dir", "", "report `DIR` (default: kluster-e2e-merged-TIME)")
	f.StringArrayVar(&opts.expectations, "expectations", nil, "known failures: a `FILE` or builtin (repeatable)")
	f.BoolVar(&opts.allowFlaky, "allow-flaky", false, "succeed if failed specs pass on a rerun")
	command.AddOutput(cmd, &opts.output, command.FormatText)
	return cmd
}

func runE2EMerge(a *app, opts *e2eRunOptions, shards []string) error {
	known, err := expect.Load(opts.expectations...)
	if err != nil {
		return err
	}
	if known == nil && len(opts.expectations) > 0 {
		known = expect.Table{} // "none" removes the known failures of the shards
	}
	opts.Suite = "merged"
	opts.resolveDir("e2e")
	merged, err := e2erun.Merge(e2erun.MergeOptions{Shards: shards, Dir: opts.Dir, Expectations: known})
	if err != nil {
		return err
	}
	a.Close()
	page := "report: " + filepath.Join(opts.Dir, e2erun.HTMLFile)
	return errors.Join(verdict(merged, opts.allowFlaky), printOutcome(a, opts, merged, page, merged.Markdown()))
}
