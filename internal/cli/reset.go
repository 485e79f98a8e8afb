package cli

import (
	"path"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/reset"
)

const resetLong = `Return a running cluster to a checkpoint. NAME is the name of the checkpoint. It defaults to the
newest one or, if you have saved none, to the state at the end of "kluster create".

New objects, pods and volumes are deleted, changed and deleted objects come back, faults are
cleared, and the nodes' services and configuration files are repaired. Addresses, ports, the
kubeconfig and loaded images are kept. A pod keeps running if it is proven unchanged. Otherwise it
starts again, with its saved emptyDir volumes, and kluster reports any other files that it loses.

Unless all changes are harmless, kluster first stops the controllers and pods that could write to
the changed objects, and starts them again afterwards. The command succeeds only if the cluster is
ready and equals the checkpoint. If it is interrupted, run it again.

With --load, kluster also loads images, restarts the pods that use them, waits until they are ready
and have finished their work, and replaces the checkpoint with that state.`

const resetExample = `  kluster reset

  # Also reset the data in the checkpoint's volumes
  kluster reset seeded --cluster dev --volumes

  # Start over with a rebuilt image
  kluster reset --load operator:dev`

func newResetCmd(a *app) *cobra.Command {
	var opt reset.Options
	var images []string
	var output command.Choice
	cmd := &cobra.Command{
		Use:     "reset [CHECKPOINT]",
		Short:   "Return a running cluster to a checkpoint",
		Long:    resetLong,
		Example: resetExample,
		RunE: func(cmd *cobra.Command, _ []string) error {
			env, err := a.Existing(cmd.Context(), &opt.Cluster)
			if err != nil {
				return err
			}
			opt.Load = sourcesOfArgs(images)
			result, err := reset.Run(cmd.Context(), env, opt)
			if err != nil {
				return err
			}
			return printReset(a, result, output.Value)
		},
	}
	addCheckpointArg(a, cmd, &opt.Cluster, &opt.Name)
	cmd.Flags().StringArrayVar(&images, "load", nil, "`IMAGE` or image archive to run from now on; replaces the checkpoint (repeatable)")
	addResetFlags(cmd, &opt, &output)
	return cmd
}

const snapshotRestoreLong = `Return a running cluster to a snapshot that was saved from it, as "kluster reset" does for a
checkpoint. To create a new cluster from a snapshot, use "kluster create --from".`

func newSnapshotRestoreCmd(a *app) *cobra.Command {
	var opt reset.Options
	var from command.From
	var output command.Choice
	cmd := &cobra.Command{
		Use:               "restore NAME | FILE | REGISTRY/REPOSITORY:TAG",
		Short:             "Return a running cluster to one of its snapshots",
		Long:              snapshotRestoreLong,
		Example:           "  kluster snapshot restore base --volumes",
		Args:              oneSnapshot,
		ValidArgsFunction: a.Complete.SnapshotsOrFiles,
		RunE: func(cmd *cobra.Command, args []string) error {
			env, err := a.Existing(cmd.Context(), &opt.Cluster)
			if err != nil {
				return err
			}
			from.Ref = args[0]
			s, err := a.OpenSnapshot(cmd.Context(), from)
			if err != nil {
				return err
			}
			defer s.Close()
			result, err := reset.Restore(cmd.Context(), env, s, opt)
			if err != nil {
				return err
			}
			return printReset(a, result, output.Value)
		},
	}
	a.AddCluster(cmd, &opt.Cluster)
	from.AddIdentity(cmd)
	addResetFlags(cmd, &opt, &output)
	return cmd
}

func addResetFlags(cmd *cobra.Command, opt *reset.Options, output *command.Choice) {
	cmd.Flags().BoolVar(&opt.Hard, "hard", false, "always restore etcd and restart the control plane")
	cmd.Flags().BoolVar(&opt.Volumes, "volumes", false, "also restore the saved volumes whose data has changed")
	cmd.Flags().BoolVar(&opt.RestartPods, "restart-pods", false, "restart all of your pods, which clears their memory and files")
	addTimeout(cmd, &opt.Timeout, "time limit for the whole command")
	command.AddOutput(cmd, output, command.FormatName)
}

// volumeMessages holds formats that take a volume's path and node.
var volumeMessages = map[reset.VolumeAction]string{
	reset.VolumeDeleted:       "deleted the new volume %s on %s",
	reset.VolumeRestored:      "restored volume %s on %s",
	reset.VolumeRestoredEmpty: "warning: restored volume %s on %s without its data, because the snapshot was saved without --volumes",
	reset.VolumeKept:          "warning: left volume %s on %s unchanged, because it was not saved and may not be new",
}

// emptyDirMessages holds formats that take an emptyDir volume's name and pod.
var emptyDirMessages = map[reset.VolumeAction]string{
	reset.VolumeRestored:      "restored emptyDir %q of pod %s",
	reset.VolumeRestoredEmpty: "warning: emptyDir %q of pod %s has lost its data, which was not saved",
	reset.VolumeEmptied:       "warning: emptyDir %q of pod %s starts empty, because the pod runs another build",
	reset.VolumeLeftNew:       "left emptyDir %q of pod %s new, because it had only files of init containers, and the pod needs their new ones",
	reset.VolumeStale:         "warning: restored emptyDir %q of pod %s, which replaced a file with the pod's new IP address",
	reset.VolumeLost:          "warning: emptyDir %q of pod %s has lost its saved data, because a container started before the restore",
	reset.VolumeKept:          "warning: left emptyDir %q of pod %s unchanged, because its data was not saved",
}

func printReset(a *app, r *reset.Result, format string) error {
	for _, node := range r.NodesWithoutData {
		a.Reporter().Note("warning: the snapshot has no volumes of %s, which was not running when it was saved", node)
	}
	for _, c := range r.Changes {
		if c.Kind == reset.FileKind && c.APIVersion == "" {
			a.Reporter().Note("undid: %s", c)
		}
	}
	for _, v := range r.Volumes {
		if v.Pod != "" {
			a.Reporter().Note(emptyDirMessages[v.Action], path.Base(v.Path), v.Pod)
		} else {
			a.Reporter().Note(volumeMessages[v.Action], v.Path, v.Node)
		}
	}
	if len(r.Pods) > 0 {
		a.Reporter().Note("%s started again; data in memory and outside volumes does not come back", status.Count(len(r.Pods), "pod"))
	}
	for _, pod := range r.Finished {
		a.Reporter().Note("warning: pod %s has finished, and does not run again with the new image", pod)
	}
	if len(r.Restarted) > 0 {
		a.Reporter().Note("restarted %s, and replaced checkpoint %q", status.Count(len(r.Restarted), "pod"), r.Checkpoint)
	}
	how := "undid " + status.Count(len(r.Changes), "change")
	switch {
	case r.Hard:
		how = "restored etcd: " + r.Reason
	case r.Path == "restart":
		how += ", and restarted the controllers"
	}
	a.Reporter().Note("cluster %q is reset to %q after %s (%s)", r.Cluster, r.Checkpoint, status.Short(time.Duration(r.Seconds*float64(time.Second))), how)
	return a.Print(format, r, r.Cluster)
}
