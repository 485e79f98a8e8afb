package cli

import (
	"errors"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"
	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/ops/workload"
)

// verdictHelp ends the help of the commands that drain nodes.
const verdictHelp = `

At the end, kluster waits for DNS and the workloads, and gives a verdict: each one is working,
broken or not tested. With --exit-code, the status is 3 if one is broken, or if a swap or an upgrade
has tested none of your workloads. --strict also fails on a warning or an untested workload.`

// checkHelp follows verdictHelp in the commands that have --check.
const checkHelp = `

--check runs your own test, a shell command line, before and after the change. It gets the cluster's
kubeconfig in KUBECONFIG, and its output goes to stderr. If it fails before, nothing is changed. If
it fails after, kluster saves its output and the cluster's logs in $KLUSTER_ARTIFACTS or a temporary
directory, and exits with status 3.`

const forceUsage = "proceed even if etcd quorum or pods without a controller are lost"

// verdictFlags selects the verdicts that give exit status 3.
type verdictFlags struct{ exitCode, strict bool }

func (v *verdictFlags) addTo(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&v.exitCode, "exit-code", false, "exit with status 3 if the verdict on the workloads fails")
	cmd.Flags().BoolVar(&v.strict, "strict", false, "like --exit-code, but also fail on a warning or an untested workload")
}

func (v verdictFlags) setsExitCode() bool { return v.exitCode || v.strict }

// addWatch adds --watch to a command whose cmd.PreRunE is already set.
func addWatch(cmd *cobra.Command, watch *time.Duration) {
	cmd.Flags().DurationVar(watch, "watch", workload.DefaultWatch, "how long every pod must keep working after the change")

	validate := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if *watch < workload.DefaultWatch {
			return command.UsageError(cmd, "invalid --watch %v: must be at least %v", *watch, workload.DefaultWatch)
		}
		return validate(cmd, args)
	}
}

// addCheck adds --check to a command whose cmd.Args is already set.
func addCheck(cmd *cobra.Command, check *string) {
	cmd.Flags().StringVar(check, "check", "", "shell `COMMAND` that must pass before and after the change")

	validateArgs := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		// An unset shell variable must not turn the test off.
		if cmd.Flags().Changed("check") && strings.TrimSpace(*check) == "" {
			return command.UsageError(cmd, "--check must not be empty")
		}
		if dash := cmd.ArgsLenAtDash(); dash >= 0 && isCommandLine(args[dash:]) {
			return failure.With(command.BadInput("%s does not take a command after --", cmd.CommandPath()),
				failure.Hint("to run it before and after the change, use: --check %s",
					shellescape.Quote(shellescape.QuoteCommand(args[dash:]))))
		}
		return validateArgs(cmd, args)
	}
}

// isCommandLine reports whether arguments cannot be a cluster name.
func isCommandLine(args []string) bool {
	return len(args) > 1 || len(args) == 1 && strings.ContainsAny(args[0], `/\ `)
}

// endWithVerdict prints the verdict, which is nil if no node was changed, and returns the error with
// which the command exits. The command has printed its result, which closes the progress display.
func endWithVerdict(a *app, err error, verdict *workload.Verdict, flags verdictFlags) error {
	if verdict != nil {
		verdict.Strict = flags.strict
	}
	display := status.New(a.Screen())
	verdict.Report(display)
	display.Close()

	return exitForVerdict(err, verdict, flags.setsExitCode())
}

func exitForVerdict(err error, verdict *workload.Verdict, exitCode bool) error {
	checkFailed := verdict != nil && verdict.Check != nil && !verdict.Check.Passed
	switch {
	case exitCode && errors.Is(err, drain.ErrReplicasDown):
		return failure.With(err, failure.Exit(failure.CodeTests))
	case err != nil:
		return err
	case checkFailed, exitCode && verdict.Fails():
		return command.ExitStatus(failure.CodeTests)
	}
	return nil
}
