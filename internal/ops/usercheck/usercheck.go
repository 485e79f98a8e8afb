// Package usercheck runs the user's own test: the command line of --check, before and after a
// cluster is changed, and that of "e2e matrix --command".
package usercheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/ops/workload"
)

// Before runs the check on the unchanged cluster. It refuses the change if the check fails, because
// the same failure afterwards would say nothing about the change.
func Before(ctx context.Context, env *cluster.Env, clusterName, command string) error {
	status, _, err := run(ctx, env, clusterName, command, "Running the check before the change")
	switch {
	case err != nil || status == 0:
		return err
	case isNotRunnable(status):
		return failure.New(
			fmt.Sprintf("cannot run the check %q: a command is not found or not executable; nothing was changed", command),
			failure.Exit(failure.CodeUsage),
			failure.Hint("the check is a shell command line that runs in the current directory, such as ./test.sh"))
	}

	return failure.New(
		fmt.Sprintf("the check %q exited with status %d before the change; nothing was changed", command, status),
		failure.Exit(failure.CodeHost),
		failure.Hint("fix the check or the workloads, so that it passes on the cluster as it is"))
}

// After runs the check on the changed cluster. If the check fails, After saves its output, the
// broken workloads and the cluster's logs since began. A failed check is a result, not an error.
func After(
	ctx context.Context, env *cluster.Env, clusterName, command string, began time.Time, broken []workload.Broken,
) (*workload.UserCheck, error) {
	status, output, err := run(ctx, env, clusterName, command, "Running the check after the change")
	if err != nil {
		return nil, err
	}

	check := &workload.UserCheck{Command: command, Passed: status == 0, ExitCode: status}
	if check.Passed {
		return check, nil
	}

	check.Evidence, err = saveEvidence(ctx, env, logs.ExportOptions{
		Cluster: clusterName,
		Since:   began,
		Failure: logs.FailedCommand(command, ExitError(status)) + describe(broken),
		Output:  output,
	})
	if ctx.Err() != nil {
		return check, err
	}
	if err != nil { // the check's result matters more than its evidence
		env.Reporter.Note("warning: cannot save the evidence of the failed check: %v", err)
	}
	return check, nil
}

func describe(broken []workload.Broken) string {
	var text strings.Builder
	for _, b := range broken {
		fmt.Fprintf(&text, "broken:  %s: %s\n", b.Ref, b.Cause)
		for _, line := range slices.Concat([]string{b.Line}, b.Changes) {
			if line != "" {
				fmt.Fprintf(&text, "           %s\n", line)
			}
		}
	}
	return text.String()
}

// saveEvidence exports the logs to a new directory. It returns the directory unless it is empty.
func saveEvidence(ctx context.Context, env *cluster.Env, export logs.ExportOptions) (string, error) {
	parent, err := filepath.Abs(cmp.Or(os.Getenv(logs.ArtifactsVariable), os.TempDir()))
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return "", err
	}
	export.Dir, err = os.MkdirTemp(parent, "kluster-check-"+export.Cluster+"-")
	if err != nil {
		return "", err
	}

	ctx, cancel := context.WithTimeout(ctx, logs.EvidenceTimeout)
	defer cancel()
	summary, err := logs.Export(ctx, env, export)
	if summary == nil {
		return "", errors.Join(err, os.Remove(export.Dir))
	}
	return export.Dir, err
}
