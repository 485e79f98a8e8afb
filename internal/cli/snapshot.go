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

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster/load"
	"github.com/kluster-project/kluster/internal/cluster/snapshots"
	"github.com/kluster-project/kluster/internal/snapshot"
)

func newSnapshotCmd(a *app) *cobra.Command {
	cmd := command.NewGroupCmd("snapshot", "Save clusters, to have them again in seconds",
		newSnapshotSaveCmd(a), newSnapshotListCmd(a), newSnapshotInspectCmd(a), newSnapshotDeleteCmd(a))
	cmd.Long = `A snapshot holds a cluster's objects, keys, configuration and container images,
and the data of its volumes if asked. "kluster create --from" makes any number
of clusters from it, also with other names, nodes and container runtimes.`
	cmd.Example = "  kluster snapshot save base --volumes\n  kluster create --from base --name test-1"
	cmd.Aliases = []string{"snapshots"}
	return cmd
}

const snapshotSaveLong = `Saves a running cluster, which goes on. The snapshot lies in a volume of the
engine, or with --to in a file or a registry. In the engine and in a registry a
further snapshot takes only the room of what has changed.

--volumes saves the data of local PersistentVolumes. Pods that use them are
frozen while it is copied, so that it fits the saved objects.

A snapshot holds all Secrets and the keys of the cluster. A file can be read by
its owner alone, and --encrypt encrypts it with age.`

func newSnapshotSaveCmd(a *app) *cobra.Command {
	var opt snapshots.SaveOptions
	var encrypt []string
	var output command.Choice
	cmd := &cobra.Command{
		Use:   "save NAME",
		Short: "Save a running cluster",
		Long:  snapshotSaveLong,
		Example: `  kluster snapshot save base --volumes
  kluster snapshot save base --to base.kluster --encrypt passphrase
  kluster snapshot save base --to registry.example/team/clusters:base`,
		Args: oneSnapshot,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			opt.Name = args[0]
			if opt.Recipients, err = a.Recipients(cmd.Context(), encrypt); err != nil {
				return err
			}
			return runSnapshotSave(cmd.Context(), a, opt, output.Value)
		},
	}
	a.AddCluster(cmd, &opt.Cluster)
	cmd.Flags().StringVar(&opt.To, "to", "", "`FILE` or REGISTRY/REPOSITORY:TAG to save it to (default: the engine)")
	cmd.Flags().BoolVar(&opt.Volumes, "volumes", false, "save the data of local PersistentVolumes, too")
	command.AddEncrypt(cmd, &encrypt)
	command.AddChoice(cmd, &output, "output", "o", "output format", command.FormatName, command.FormatJSON)
	return cmd
}

func oneSnapshot(cmd *cobra.Command, args []string) error {
	if len(args) == 0 || args[0] == "" {
		return command.UsageError(cmd, "the snapshot's name is missing")
	}
	return command.AtMost(1)(cmd, args)
}

func runSnapshotSave(ctx context.Context, a *app, opt snapshots.SaveOptions, format string) error {
	clusters, err := a.Existing(ctx, &opt.Cluster)
	if err != nil {
		return err
	}
	if snapshot.PlaceOf(opt.To) == snapshot.InEngine {
		opt.To = "./" + opt.To // as --from takes a file
	}
	info, err := clusters.SaveSnapshot(ctx, opt)
	if err != nil {
		return err
	}
	if opt.To != "" && len(opt.Recipients) == 0 {
		a.Reporter().Note("%s holds all Secrets and the keys of the cluster, unencrypted", opt.To)
	}
	ref := cmp.Or(opt.To, opt.Name)
	a.Reporter().Note("saved %s, of which %s are new; restore it with: kluster create --from %s", load.Size(info.Bytes), load.Size(info.AddedBytes), ref)
	return a.Print(format, info, ref)
}

func newSnapshotListCmd(a *app) *cobra.Command {
	return command.NewListCmd(a.App, &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List the snapshots in the engine"},
		command.Clusters.Snapshots, snapshotTable)
}

func snapshotTable(infos []snapshots.Info) command.Table {
	t := command.Table{Head: []string{"NAME", "CLUSTER", "KUBERNETES", "NODES", "REVISION", "SIZE", "SAVED"}}
	for _, i := range infos {
		t.Rows = append(t.Rows, []string{
			i.Name, i.Cluster, i.Kubernetes, strconv.Itoa(len(i.Nodes)), fmt.Sprint(i.Revision), load.Size(i.Bytes), i.Created.Local().Format(time.DateTime),
		})
	}
	return t
}

func newSnapshotInspectCmd(a *app) *cobra.Command {
	var from command.From
	var output command.Choice
	cmd := &cobra.Command{
		Use:               "inspect NAME | FILE | REGISTRY/REPOSITORY:TAG",
		Short:             "Show what a snapshot holds",
		Example:           "  kluster snapshot inspect base\n  kluster snapshot inspect failed.kluster -o json",
		Args:              oneSnapshot,
		ValidArgsFunction: a.SnapshotsOrFiles,
		RunE: func(cmd *cobra.Command, args []string) error {
			from.Ref = args[0]
			s, err := a.OpenSnapshot(cmd.Context(), from)
			if err != nil {
				return err
			}
			a.Close()
			return errors.Join(printSnapshot(a.Streams.Out, output.Value, snapshots.Describe(s.Content)), s.Close())
		},
	}
	from.AddIdentity(cmd)
	command.AddChoice(cmd, &output, "output", "o", "output format", command.FormatTable, command.FormatJSON)
	return cmd
}

func printSnapshot(w io.Writer, format string, info snapshots.Info) error {
	if format == command.FormatJSON {
		return command.PrintJSON(w, info)
	}
	parts := command.Table{Head: []string{"PART", "SIZE", "NAME"}, Rows: [][]string{{"etcd", load.Size(info.Etcd.Size), "-"}}}
	for _, img := range info.Images {
		size := img.Config.Size
		for _, l := range img.Layers {
			size += l.Size
		}
		parts.Rows = append(parts.Rows, []string{"image", load.Size(size), strings.Join(slices.Concat(img.Tags, img.Digests), ",")})
	}
	for _, v := range info.Volumes {
		size := "no data"
		if info.VolumeData {
			size = load.Size(v.Size)
		}
		parts.Rows = append(parts.Rows, []string{"volume", size, v.Node + ":" + v.Path})
	}
	err := snapshotTable([]snapshots.Info{info}).Print(w)
	fmt.Fprintln(w)
	return errors.Join(err, parts.Print(w))
}

func newSnapshotDeleteCmd(a *app) *cobra.Command {
	return &cobra.Command{
		Use:               "delete NAME...",
		Aliases:           []string{"rm"},
		Short:             "Delete snapshots from the engine; their clusters go on",
		Example:           "  kluster snapshot delete base",
		Args:              func(cmd *cobra.Command, args []string) error { return oneSnapshot(cmd, args[:min(1, len(args))]) },
		ValidArgsFunction: a.SnapshotNames,
		RunE: func(cmd *cobra.Command, names []string) error {
			clusters, err := a.Manager(cmd.Context())
			if err != nil {
				return err
			}
			if err := clusters.DeleteSnapshots(cmd.Context(), names); err != nil {
				return err
			}
			return a.PrintNames(names, nil)
		},
	}
}
