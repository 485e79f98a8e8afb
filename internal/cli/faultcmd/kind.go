package faultcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/fault"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

type faultOptions struct {
	faultspec.Spec
	cluster string
	detach  bool
	output  command.Choice
}

const faultLong = `%s.

When --for expires, %s, even if this command was killed.
The command waits until then unless --detach is set. Ctrl-C undoes the fault immediately.`

const faultOnceLong = `%s.

By default the fault happens once. With --for, the command waits until the time is up and %s.
Ctrl-C ends the fault immediately.`

const faultPodsLong = `With --pods, the targets are the pods that match, including those that start later. Their peers are the API server with
"--from apiserver", other pods with --from-pods, or by default both.`

// newFaultKindCmd returns the subcommand for one kind of fault.
func newFaultKindCmd(a *app, info faultspec.Info) *cobra.Command {
	opts := &faultOptions{Spec: faultspec.Spec{Kind: info.Kind, Params: map[string]string{}}}
	given := make(map[string]*string, len(info.Params))
	cmd := &cobra.Command{
		Use:     string(info.Kind) + " NODE...",
		Short:   capital(info.Help),
		Long:    faultHelp(info),
		Example: faultExample(info),
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && !cmd.Flags().Changed(faultspec.ParamPods) {
				return command.UsageError(cmd, "%s requires at least one node", cmd.CommandPath())
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Nodes = args
			for name, value := range given {
				if cmd.Flags().Changed(name) {
					opts.Params[name] = *value
				}
			}
			if _, err := opts.Complete(); err != nil {
				return command.UsageError(cmd, "%w", err)
			}
			return runFault(cmd.Context(), a, opts)
		},
		ValidArgsFunction: a.Complete.MoreNodeNames,
	}
	if info.TakesPods() {
		cmd.Use += " | --pods NAMESPACE/PODS"
		cmd.Example += fmt.Sprintf("\n  kluster fault %s --pods default/app=web --from %s", info.Kind, faultspec.APIServer)
	}
	a.AddCluster(cmd, &opts.cluster)
	f := cmd.Flags()
	f.DurationVar(&opts.For, "for", faultFor(info), fmt.Sprintf("fault duration, from %v to %gh", info.AtLeast(), faultspec.Longest.Hours()))
	f.BoolVar(&opts.detach, "detach", false, "return once the fault is active")
	for _, p := range info.Params {
		value := p.Default
		given[p.Name] = &value
		f.StringVar(&value, p.Name, p.Default, paramHelp(p))
		command.Complete(cmd, p.Name, paramValues(a, p))
	}
	command.AddOutput(cmd, &opts.output, command.FormatName)
	return cmd
}

// faultFor returns the default duration for a kind of fault.
func faultFor(info faultspec.Info) time.Duration {
	if info.Once {
		return 0
	}
	return faultspec.DefaultFor
}

func paramHelp(p faultspec.Param) string {
	if p.Words != nil {
		return fmt.Sprintf("%s: %s", p.Help, strings.Join(p.Words, ", "))
	}
	return fmt.Sprintf("`%s`: %s", p.Word, p.Help)
}

func faultHelp(info faultspec.Info) string {
	form := faultLong
	if info.Once {
		form = faultOnceLong
	}
	text := fmt.Sprintf(form, capital(info.Help), info.Undone)
	if info.TakesPods() {
		text += "\n\n" + faultPodsLong
	}
	if info.Limits != "" {
		text += "\n\n" + capital(info.Limits) + "."
	}
	return command.Reflow(text, command.Width)
}

// faultExample returns example command lines, with sample values for the required parameters.
func faultExample(info faultspec.Info) string {
	words := []string{"kluster fault", string(info.Kind), "control-plane-1"}
	for _, p := range info.Params {
		switch {
		case p.Needed:
			words = append(words, "--"+p.Name, p.Words[0])
		case p.Name == faultspec.ParamSize: // required for nodes without a memory limit
			words = append(words, "--"+p.Name, "512Mi")
		}
	}
	return "  " + strings.Join(words, " ") + "\n  " + strings.Join(append(words, "--for", "1m", "--detach"), " ")
}

func capital(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

// paramValues returns the completion function for a parameter's values.
func paramValues(a *app, p faultspec.Param) cobra.CompletionFunc {
	if p.Name == faultspec.ParamFrom {
		return a.Complete.AllNodeNames
	}
	return cobra.FixedCompletions(p.Words, cobra.ShellCompDirectiveNoFileComp)
}

func runFault(ctx context.Context, a *app, opts *faultOptions) error {
	env, err := a.Existing(ctx, &opts.cluster, slices.Concat(opts.Nodes, faultspec.Names(opts.Params[faultspec.ParamFrom]))...)
	if err != nil {
		return err
	}
	active, err := fault.Inject(ctx, env, opts.cluster, opts.Spec)
	if err != nil {
		return err
	}
	if active.Lasts() && !opts.detach {
		if err := awaitFault(ctx, a, env, *active); err != nil {
			return err
		}
	}
	return a.Print(opts.output.Value, []faultspec.Active{*active}, active.ID)
}

// awaitFault waits until a fault is undone. If interrupted, it undoes the fault immediately.
func awaitFault(ctx context.Context, a *app, env *cluster.Env, active faultspec.Active) error {
	lasts := time.Until(active.Until)
	step := a.Reporter().Step(active.String(), lasts)
	step.Detail("until " + active.Until.Local().Format(time.TimeOnly))
	err := fault.Await(ctx, env, active)
	if ctx.Err() != nil {
		undo, cancel := context.WithTimeout(context.WithoutCancel(ctx), fault.UndoTimeout(active.Kind))
		defer cancel()
		_, undone := fault.Clear(undo, env, active.Cluster, active.ID)
		if _, gone := errors.AsType[*cluster.NotFoundError](undone); gone {
			undone = nil // the fault expired just before the interrupt
		}
		err = errors.Join(context.Cause(ctx), undone)
	}
	step.End(err)
	if err == nil {
		a.Reporter().Note("the fault has ended; to wait until nodes, pods and Services recover: kluster start %s", active.Cluster)
	}
	return err
}
