package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/ops/logs"
)

const crashesLong = `List the containers that crashed, were killed for lack of memory, or logged a panic or a data race
since the last lease, reset or checkpoint. That includes the containers of deleted pods. If there
are any, exit with status 3. If there are none, but a node is down, exit with status 1.

An exit does not count if its pod was being deleted, or if it happened during another kluster
command, such as a restart, or in the 30 seconds after it. A fault excuses only the exits that it
can cause, such as those on its node. A panic always counts.`

const crashesExample = `  # Fail if anything crashed, even if the tests passed
  go test -count=1 ./... && kluster crashes

  # Ignore the pods that the tests crash on purpose
  kluster crashes --namespace my-operator-system`

func newCrashesCmd(a *app) *cobra.Command {
	var name string
	var namespaces []string
	var output command.Choice
	cmd := &cobra.Command{
		Use:     "crashes",
		Short:   "List the containers that crashed since the last checkpoint",
		Long:    crashesLong + clusterArgHelp,
		Example: crashesExample,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkNamespaces(cmd, namespaces); err != nil {
				return err
			}
			env, err := a.Existing(cmd.Context(), &name)
			if err != nil {
				return err
			}
			crashes, err := logs.Crashes(cmd.Context(), env, name, namespaces)
			if err != nil {
				return err
			}
			if len(crashes) == 0 {
				a.Reporter().Note("no crashes")
			}
			if err := a.Print(output.Value, crashes, xslices.Map(crashes, crashLine)...); err != nil || len(crashes) == 0 {
				return err
			}
			return command.ExitStatus(failure.CodeTests)
		},
	}
	a.AddClusterArg(cmd, &name)
	cmd.Flags().StringSliceVar(&namespaces, "namespace", nil, "check only the namespace `NAME` (repeatable)")
	command.AddOutput(cmd, &output, command.FormatText)
	return cmd
}

// checkNamespaces rejects names that match no namespace, which would make every check pass.
func checkNamespaces(cmd *cobra.Command, namespaces []string) error {
	if cmd.Flags().Changed("namespace") && len(namespaces) == 0 {
		return command.UsageError(cmd, "--namespace must not be empty")
	}
	for _, namespace := range namespaces {
		if problems := validation.IsDNS1123Label(namespace); len(problems) > 0 {
			return command.UsageError(cmd, "invalid --namespace %q: must be lowercase letters, digits and hyphens", namespace)
		}
	}
	return nil
}

func crashLine(c diagnose.Crash) string {
	line := c.Time.Local().Format(time.TimeOnly) + " " + c.Text
	if c.Kind == diagnose.KindExit && c.Line != "" {
		line += "; log line: " + c.Line
	}
	return encode.TerminalLine(line)
}

// checkCrashes prints a cluster's crashes to standard error, and fails if there are any.
func checkCrashes(ctx context.Context, a *app, name string) error {
	env, err := a.Env(ctx)
	if err != nil {
		return err
	}
	crashes, err := logs.Crashes(ctx, env, name, nil)
	if err != nil || len(crashes) == 0 {
		return err
	}
	a.Close()
	for _, c := range crashes {
		fmt.Fprintln(a.Streams.Err, "crash:", crashLine(c))
	}
	return command.ExitStatus(failure.CodeTests)
}
