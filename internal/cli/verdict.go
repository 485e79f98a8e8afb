package cli

import (
	"fmt"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"
	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/ops/workload"
)

// verdictHelp ends the help of the commands that drain nodes.
const verdictHelp = `

At the end, kluster waits for DNS and the workloads, and gives a verdict: each one is working,
broken or not tested. The status is 3 if one is broken, unless you pass --exit-code=false. With
--exit-code, it is also 3 if a swap or an upgrade has tested none of your workloads. --strict also
fails on a warning or an untested workload.`

// checkHelp follows verdictHelp in the commands that have --check.
const checkHelp = `

--check runs your own test, a shell command line, before and after the change. It gets the cluster's
kubeconfig in KUBECONFIG, and its output goes to stderr. If it fails before, nothing is changed. If
it fails after, kluster saves its output and the cluster's logs in $KLUSTER_ARTIFACTS or a temporary
directory, and exits with status 3.`

const forceUsage = "proceed even if etcd quorum or pods without a controller are lost"

// verdictFlags selects the verdicts that give exit status 3.
type verdictFlags struct {
	cmd              *cobra.Command
	exitCode, strict bool
}

func (v *verdictFlags) addTo(cmd *cobra.Command) {
	v.cmd = cmd
	cmd.Flags().BoolVar(&v.exitCode, "exit-code", false,
		"also exit with status 3 if no workload was tested; false ignores broken ones (default: only if one is broken)")
	cmd.Flags().BoolVar(&v.strict, "strict", false, "like --exit-code, but also fail on a warning or an untested workload")
}

func (v *verdictFlags) policy() outcome.Policy {
	switch {
	case v.strict:
		return outcome.IfDoubtful
	case v.exitCode:
		return outcome.IfUnproven
	case v.cmd.Flags().Changed("exit-code"):
		return outcome.Never
	}
	return outcome.IfBroken
}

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

// finish ends a command that has changed a cluster: it reports the outcome, and returns the error with which
// the command exits. The command has printed its result, which may have closed the progress display.
func finish(a *app, o outcome.Outcome, summary outcome.Summary, work error, policy outcome.Policy) error {
	display := status.New(a.Screen())
	defer display.Close()

	if o.Verdict != nil {
		o.Verdict.Strict = policy == outcome.IfDoubtful
	}
	o.Report(display)
	line, err := o.Conclude(summary, work, policy)
	if err == nil {
		display.Note("%s", line)
	}
	return err
}

// did returns the summary of a command that began at the given time.
func did(began time.Time, format string, args ...any) outcome.Summary {
	return outcome.Summary{Done: fmt.Sprintf(format, args...) + " in " + status.Short(time.Since(began))}
}
