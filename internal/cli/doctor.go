package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster/certexpiry"
	"github.com/kluster-project/kluster/internal/setup"
	"github.com/kluster-project/kluster/internal/setup/doctor"
)

const doctorLong = `Check whether the host can run clusters, and explain how to fix any problems. With --provider
kubernetes, check the host cluster instead.

The report also shows the download settings and any certificates that expire within 30 days. A check
that cannot be made has the level "skipped". Nothing is changed or downloaded.

Exits with status 4 if clusters cannot be created.`

func newDoctorCmd(a *app) *cobra.Command {
	var output command.Choice
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check whether the host can run clusters",
		Long:  doctorLong,
		Args:  command.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return runDoctor(cmd.Context(), a, output.Value) },
	}
	command.AddOutput(cmd, &output, command.FormatTable, command.FormatWide)
	return cmd
}

func runDoctor(ctx context.Context, a *app, format string) error {
	examine := doctor.Examine
	if a.InHostCluster() {
		examine = doctor.ExamineHostCluster
	}
	host := doctor.ThisHost(a.Connect, a.Deps.FreeSubnets)
	host.LookupEnv = a.Deps.LookupEnv
	host.Reach = a.Deps.Reach
	host.Images = setup.Images()
	checks, err := examine(ctx, host)
	if err != nil {
		return err
	}
	checks = append(checks, certChecks(ctx, a)...)
	if err := command.Show(a.Streams.Out, format, checks, checkTable); err != nil {
		return err
	}
	var failed []string
	for _, c := range checks {
		if c.Level == doctor.Fail {
			failed = append(failed, c.Name)
		}
	}
	if len(failed) == 0 {
		return nil
	}
	return failure.New("the host cannot run clusters; failed checks: "+strings.Join(failed, ", "), failure.Exit(failure.CodeHost))
}

// certChecks returns a warning for each cluster whose certificates expire soon. It ignores
// connection errors, which other checks report.
func certChecks(ctx context.Context, a *app) (checks []doctor.Check) {
	env, err := a.Reach(ctx)
	if err != nil {
		return nil
	}
	expiries, _ := certexpiry.All(ctx, env)
	for _, e := range expiries {
		if e.Soon() {
			checks = append(checks, doctor.Check{Name: "certificates", Level: doctor.Warn, Value: e.String(), Advice: e.Advice()})
		}
	}
	return checks
}

// checkTable returns a table of check results. Advice is long, so it gets its own row.
func checkTable(checks []doctor.Check) command.Table {
	t := command.Table{Head: []string{"CHECK", "RESULT", "FOUND"}}
	for _, c := range checks {
		t.Rows = append(t.Rows, []string{c.Name, string(c.Level), c.Value})
		if c.Advice != "" {
			t.Rows = append(t.Rows, []string{"", "", "-> " + c.Advice})
		}
	}
	return t
}
