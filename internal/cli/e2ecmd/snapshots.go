package e2ecmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
)

// checkSnapshots refuses flags about snapshots that do not go with the others. --from means --create.
func (o *e2eRunOptions) checkSnapshots(cmd *cobra.Command) error {
	switch {
	case o.from.Ref != "" && o.Cluster+o.Kubeconfig != "":
		return command.UsageError(cmd, "--from makes the clusters of the run: leave out --cluster and --kubeconfig")
	case o.KeepFailed && (o.Kubeconfig != "" || o.makesClusters()):
		return command.UsageError(cmd, "--keep-failed needs a cluster of kluster's that the run knows of")
	case len(o.encrypt) > 0 && !o.KeepFailed:
		return command.UsageError(cmd, "--encrypt is for the snapshot of --keep-failed")
	}
	o.create = o.create || o.from.Ref != ""
	return o.from.Check(cmd)
}

// openSnapshots asks for passphrases before anything takes its time. The caller closes opts.From.
func (a *app) openSnapshots(ctx context.Context, opts *e2eRunOptions) (err error) {
	if opts.Recipients, err = a.Recipients(ctx, opts.encrypt); err == nil {
		opts.From, err = a.OpenSnapshot(ctx, opts.from)
	}
	return err
}
