package e2ecmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
)

// checkSnapshots validates the snapshot flags. --from implies --create.
func (o *e2eRunOptions) checkSnapshots(cmd *cobra.Command) error {
	switch {
	case o.from.Ref != "" && o.Cluster+o.Kubeconfig != "":
		return command.UsageError(cmd, "--from cannot be used with --cluster or --kubeconfig")
	case o.KeepFailed && (o.Kubeconfig != "" || o.createsClusters()):
		return command.UsageError(cmd, "--keep-failed cannot be used with --kubeconfig or with a suite that creates its own clusters")
	case len(o.encrypt) > 0 && !o.KeepFailed:
		return command.UsageError(cmd, "--encrypt requires --keep-failed")
	}
	o.create = o.create || o.from.Ref != ""
	return o.from.Check(cmd)
}

// openSnapshots resolves the --encrypt recipients and opens the --from snapshot, so that passphrase
// prompts come before any slow step. The caller must close opts.From.
func openSnapshots(ctx context.Context, a *app, opts *e2eRunOptions) (err error) {
	opts.Recipients, err = a.Recipients(ctx, opts.encrypt)
	if err == nil {
		opts.From, err = a.OpenSnapshot(ctx, opts.from)
	}
	return err
}
