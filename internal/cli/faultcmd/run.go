package faultcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/fault/scenario"
)

type faultRunOptions struct {
	file, cluster       string
	list, print, dryRun bool
	output              command.Choice
}

const faultRunLong = `Run a scenario: a sequence of faults, waits and checks. FILE is a path, - for standard input, or
the name of a built-in scenario.

Prints the result and duration of each step, and exits with status 1 if a check fails. Faults are
always undone when the scenario ends. Ctrl-C undoes them immediately.`

const faultRunExample = `  # List the built-in scenarios
  kluster fault run --list

  # Run a built-in scenario
  kluster fault run lose-leader

  # Copy a built-in scenario, then check your changes without running it
  kluster fault run lose-worker --print > mine.yaml
  kluster fault run mine.yaml --dry-run

  # Run your own scenario and print JSON
  kluster fault run mine.yaml --cluster ci -o json`

func newFaultRunCmd(a *app) *cobra.Command {
	opts := &faultRunOptions{}
	cmd := &cobra.Command{
		Use:     "run FILE",
		Short:   "Run a fault scenario",
		Long:    faultRunLong,
		Example: faultRunExample,
		Args: func(cmd *cobra.Command, args []string) error {
			if opts.list && len(args) > 0 || !opts.list && len(args) != 1 {
				return command.UsageError(cmd, "%s requires exactly one of a file, a scenario name or --list", cmd.CommandPath())
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if opts.print && opts.dryRun || opts.list && (opts.print || opts.dryRun) {
				return command.UsageError(cmd, "specify only one of --list, --print and --dry-run")
			}
			if opts.list {
				return listScenarios(a, opts.output.Value)
			}
			opts.file = args[0]
			if opts.print {
				return printScenario(a, opts.file)
			}
			return runFaultRun(cmd.Context(), a, opts)
		},
		ValidArgsFunction: scenarioNames,
	}
	a.AddCluster(cmd, &opts.cluster)
	cmd.Flags().BoolVar(&opts.list, "list", false, "list the built-in scenarios")
	cmd.Flags().BoolVar(&opts.print, "print", false, "print the scenario's YAML instead of running it")
	cmd.Flags().BoolVar(&opts.dryRun, "dry-run", false, "validate the scenario and list its steps; needs no cluster")
	command.AddListOutput(cmd, &opts.output)
	return cmd
}

// scenarioNames completes built-in scenario names and file names.
func scenarioNames(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	all, err := scenario.Named()
	if err != nil || len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var names []string
	for _, s := range all {
		names = append(names, cobra.CompletionWithDesc(s.Name, s.Summary()))
	}
	return names, cobra.ShellCompDirectiveDefault
}

// listedScenario is an entry in the --list output.
type listedScenario struct {
	Name          string `json:"name"`
	ControlPlanes int    `json:"controlPlanes"`
	Workers       int    `json:"workers"`
	Description   string `json:"description"`
}

func listScenarios(a *app, format string) error {
	all, err := scenario.Named()
	if err != nil {
		return err
	}
	var listed []listedScenario
	t := command.Table{Head: []string{"NAME", "CONTROL-PLANES", "WORKERS", "DESCRIPTION"}}
	for _, s := range all {
		listed = append(listed, listedScenario{s.Name, s.Needs.ControlPlanes, s.Needs.Workers, strings.TrimSpace(s.Description)})
		t.Rows = append(t.Rows, []string{s.Name, fmt.Sprint(s.Needs.ControlPlanes), fmt.Sprint(s.Needs.Workers), s.Summary()})
	}
	a.Close()
	return command.Show(a.Streams.Out, format, command.ListOf(listed), func([]listedScenario) command.Table { return t })
}

func printScenario(a *app, file string) error {
	_, text, err := scenario.Source(file, a.Streams.In)
	if err != nil {
		return err
	}
	a.Close()
	_, err = a.Streams.Out.Write(text)
	return err
}

func runFaultRun(ctx context.Context, a *app, opts *faultRunOptions) error {
	s, err := scenario.Load(opts.file, a.Streams.In)
	if err != nil {
		return err
	}
	if opts.dryRun {
		a.Close()
		return command.Show(a.Streams.Out, opts.output.Value, scenario.Plan(s.Steps), planTable)
	}
	env, err := a.Existing(ctx, &opts.cluster)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "kluster-scenario-")
	if err != nil {
		return fmt.Errorf("creating temporary directory: %w", err)
	}
	defer os.RemoveAll(dir)
	target, err := scenario.Open(ctx, env, opts.cluster, dir)
	if err != nil {
		return err
	}
	report, err := scenario.Run(ctx, s, target, scenario.DefaultTiming, a.Reporter())
	a.Close()
	ran := slices.ContainsFunc(report.Steps, func(s *scenario.StepReport) bool { return s.State != scenario.Skipped })
	if err != nil && !ran && !command.IsData(opts.output.Value) {
		return err
	}
	return errors.Join(err, command.Show(a.Streams.Out, opts.output.Value, report, scenarioTable))
}

// planTable returns a table of a scenario's steps, without their results.
func planTable(steps []*scenario.StepReport) command.Table {
	t := command.Table{Head: []string{"STEP"}}
	addSteps(&t, steps, "")
	for i, row := range t.Rows {
		t.Rows[i] = row[:1]
	}
	return t
}

func scenarioTable(r *scenario.Report) command.Table {
	t := command.Table{Head: []string{"STEP", "STATE", "SECONDS", "NODES"}}
	addSteps(&t, r.Steps, "")
	return t
}

func addSteps(t *command.Table, steps []*scenario.StepReport, indent string) {
	for _, s := range steps {
		seconds := "-"
		if s.State != scenario.Skipped {
			seconds = fmt.Sprintf("%.2f", s.Seconds)
		}
		t.Rows = append(t.Rows, []string{indent + s.Name, string(s.State), seconds, command.OrDash(strings.Join(s.Nodes, ","))})
		addSteps(t, s.Steps, indent+"  ")
	}
}
