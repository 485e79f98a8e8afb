package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/reset"
	"github.com/kluster-project/kluster/internal/ops/snapshot"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

func newSnapshotCmd(a *app) *cobra.Command {
	cmd := command.NewGroupCmd("snapshot", "Save and manage cluster snapshots",
		newSnapshotSaveCmd(a), newSnapshotRestoreCmd(a), newSnapshotListCmd(a), newSnapshotInspectCmd(a), newSnapshotDeleteCmd(a))
	cmd.Long = `Save and manage cluster snapshots.

A snapshot contains a cluster's API objects, keys, configuration, volume data and container
images. Restore it with "kluster create --from" as often as you like, even with a different name,
node count or container runtime.`
	cmd.Example = "  kluster snapshot save base\n  kluster create --from base --name test-1"
	return cmd
}

const snapshotSaveLong = `Save a snapshot of a cluster while it keeps running.

The snapshot is stored in a volume of the container engine or, with --to, in a file or a registry.
In the container engine and in registries, snapshots share unchanged data.

Pods that use local PersistentVolumes are frozen while the data is copied, so that it is consistent
with the saved objects.

A snapshot contains all of the cluster's Secrets and private keys. Snapshot files are readable only
by their owner, and --encrypt encrypts them with age.`

func newSnapshotSaveCmd(a *app) *cobra.Command {
	opt := snapshot.SaveOptions{Prover: reset.SnapshotProver}
	var encrypt []string
	var volumes bool
	var output command.Choice
	cmd := &cobra.Command{
		Use:   "save NAME",
		Short: "Save a snapshot of a running cluster",
		Long:  snapshotSaveLong,
		Example: `  # Save a snapshot named "base"
  kluster snapshot save base

  # Save to a file that is encrypted with a passphrase
  kluster snapshot save base --to base.kluster --encrypt passphrase

  # Push to a registry
  kluster snapshot save base --to registry.example/team/clusters:base`,
		Args: oneSnapshot,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			opt.Name = args[0]
			opt.SkipVolumes = !volumes
			if opt.Recipients, err = a.Recipients(cmd.Context(), encrypt); err != nil {
				return err
			}
			return runSnapshotSave(cmd.Context(), a, opt, output.Value)
		},
	}
	a.AddCluster(cmd, &opt.Cluster)
	cmd.Flags().StringVar(&opt.To, "to", "", "save to `FILE` or REGISTRY/REPOSITORY:TAG")
	cmd.Flags().BoolVar(&volumes, "volumes", true, "include the data of local PersistentVolumes; with false, they are restored empty")
	command.AddEncrypt(cmd, &encrypt)
	command.AddOutput(cmd, &output, command.FormatName)
	return cmd
}

func oneSnapshot(cmd *cobra.Command, args []string) error {
	if len(args) == 0 || args[0] == "" {
		return command.UsageError(cmd, "a snapshot name is required")
	}
	return command.AtMost(1)(cmd, args)
}

func runSnapshotSave(ctx context.Context, a *app, opt snapshot.SaveOptions, format string) error {
	env, err := a.Existing(ctx, &opt.Cluster)
	if err != nil {
		return err
	}
	if snapshotfmt.PlaceOf(opt.To) == snapshotfmt.InEngine {
		opt.To = "./" + opt.To // --from would read a bare name as a stored snapshot, not a file
	}
	info, err := snapshot.Save(ctx, env, opt)
	if err != nil {
		return err
	}
	if opt.To != "" && len(opt.Recipients) == 0 {
		a.Reporter().Note("%s is not encrypted and contains all of the cluster's Secrets and private keys", opt.To)
	}
	ref := cmp.Or(opt.To, opt.Name)
	a.Reporter().Note("saved %s (%s new); restore it with: kluster create --from %s", status.Size(info.Bytes), status.Size(info.AddedBytes), ref)
	return a.Print(format, info, ref)
}

func newSnapshotListCmd(a *app) *cobra.Command {
	return command.NewListCmd(a.App, &cobra.Command{Use: "list", Short: "List stored snapshots"},
		snapshot.List, snapshotTable)
}

func snapshotTable(infos []snapshot.Info) command.Table {
	t := command.Table{Head: []string{"NAME", "CLUSTER", "KUBERNETES", "NODES", "REVISION", "SIZE", "SAVED"}, Optional: []string{"REVISION", "NODES", "CLUSTER"}}
	for _, i := range infos {
		t.Rows = append(t.Rows, []string{
			i.Name, i.Cluster, i.Kubernetes, strconv.Itoa(len(i.Nodes)), fmt.Sprint(i.Revision), status.Size(i.Bytes), i.Created.Local().Format(time.DateTime),
		})
	}
	return t
}

func newSnapshotInspectCmd(a *app) *cobra.Command {
	var from command.From
	var output command.Choice
	cmd := &cobra.Command{
		Use:               "inspect NAME | FILE | REGISTRY/REPOSITORY:TAG",
		Short:             "Show the contents of a snapshot",
		Example:           "  kluster snapshot inspect base\n  kluster snapshot inspect failed.kluster -o json",
		Args:              oneSnapshot,
		ValidArgsFunction: a.Complete.SnapshotsOrFiles,
		RunE: func(cmd *cobra.Command, args []string) error {
			from.Ref = args[0]
			s, err := a.OpenSnapshot(cmd.Context(), from)
			if err != nil {
				return err
			}
			a.Close()
			return errors.Join(printSnapshot(a.Streams.Out, output.Value, snapshot.Describe(s.Content)), s.Close())
		},
	}
	from.AddIdentity(cmd)
	command.AddOutput(cmd, &output, command.FormatTable, command.FormatWide)
	return cmd
}

func printSnapshot(w io.Writer, format string, info snapshot.Info) error {
	if command.IsData(format) {
		return command.PrintData(w, format, info)
	}
	err := command.Show(w, format, []snapshot.Info{info}, snapshotTable)
	fmt.Fprintln(w)
	return errors.Join(err, command.Show(w, format, info, partsTable))
}

func partsTable(info snapshot.Info) command.Table {
	parts := command.Table{Head: []string{"PART", "SIZE", "NAME"}, Rows: [][]string{{"etcd", status.Size(info.Etcd.Size), "-"}}}
	for _, img := range info.Images {
		size := img.Config.Size
		for _, l := range img.Layers {
			size += l.Size
		}
		parts.Rows = append(parts.Rows, []string{"image", status.Size(size), strings.Join(slices.Concat(img.Tags, img.Digests), ",")})
	}
	for _, v := range info.Volumes {
		size := "no data"
		if info.VolumeData {
			size = status.Size(v.Size)
		}
		parts.Rows = append(parts.Rows, []string{"volume", size, v.Node + ":" + v.Path})
	}
	for _, n := range info.Nodes {
		for _, name := range n.Replaced {
			parts.Rows = append(parts.Rows, []string{"local build", "not saved", n.Name + ":" + name})
		}
	}
	return parts
}

func newSnapshotDeleteCmd(a *app) *cobra.Command {
	var output command.Choice
	cmd := &cobra.Command{
		Use:               "delete NAME...",
		Short:             "Delete stored snapshots; restored clusters keep running",
		Example:           "  kluster snapshot delete base",
		Args:              func(cmd *cobra.Command, args []string) error { return oneSnapshot(cmd, args[:min(1, len(args))]) },
		ValidArgsFunction: a.Complete.SnapshotNames,
		RunE: func(cmd *cobra.Command, names []string) error {
			env, err := a.Env(cmd.Context())
			if err != nil {
				return err
			}
			if err := snapshot.Delete(cmd.Context(), env, names); err != nil {
				return err
			}
			return a.PrintNames(output.Value, names, nil)
		},
	}
	command.AddOutput(cmd, &output, command.FormatName)
	return cmd
}
