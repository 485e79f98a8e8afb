package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/doctor"
	"github.com/kluster-project/kluster/internal/failure"
)

const doctorLong = `Checks whether the host can run clusters, and explains how to fix any problem.
It also reports the download settings, and certificates that expire within 30
days. It changes nothing and downloads nothing. With --provider kubernetes it
checks the host cluster.
Exits with status 4 if clusters cannot be created.`

func newDoctorCmd(a *app) *cobra.Command {
	var output command.Choice
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check whether this machine can run clusters",
		Long:  doctorLong,
		Args:  command.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return runDoctor(cmd.Context(), a, output.Value) },
	}
	command.AddChoice(cmd, &output, "output", "o", "output format", command.FormatTable, command.FormatJSON)
	return cmd
}

func runDoctor(ctx context.Context, a *app, format string) error {
	examine := doctor.Examine
	if a.InHostCluster() {
		examine = doctor.ExamineHostCluster
	}
	host := doctor.ThisHost(a.Connect, a.Deps.FreeSubnets)
	host.LookupEnv = a.Deps.LookupEnv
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
	return failure.With(fmt.Errorf("this host is not fit for clusters: %s", strings.Join(failed, ", ")), failure.Exit(failure.CodeHost))
}

// certChecks warns about each cluster whose certificates expire soon. Other checks report an engine that does not answer.
func certChecks(ctx context.Context, a *app) (checks []doctor.Check) {
	clusters, err := a.Reach(ctx)
	if err != nil {
		return nil
	}
	expiries, _ := clusters.CertExpiries(ctx)
	for _, e := range expiries {
		if e.Soon() {
			checks = append(checks, doctor.Check{Name: "certificates", Level: doctor.Warn, Value: e.String(), Advice: e.Advice()})
		}
	}
	return checks
}

// checkTable puts advice on a line of its own: it is long.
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
