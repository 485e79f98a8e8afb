package cli

import (
	"cmp"
	"fmt"
	"path"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/ops/reset"
)

const resetLong = `Return a running cluster to a checkpoint. NAME is the name of the checkpoint. It defaults to the
newest one or, if you have saved none, to the state at the end of "kluster create".

New objects, pods and volumes are deleted, changed and deleted objects and volumes come back, faults
are cleared, and the nodes' services and configuration files are repaired. Addresses, ports, the
kubeconfig and loaded images are kept.

Your pods start again, which clears their memory and scratch files. A pod that has files outside
its saved volumes keeps running, unless the test has changed it. The command exits with status 3 if
such files do not come back.

Unless all changes are harmless, kluster first stops the controllers and pods that could write to
the changed objects, and starts them again afterwards. The command succeeds only if the cluster is
ready and equals the checkpoint. If it is interrupted, run it again.

With --load, kluster also loads images, restarts the pods that use them, waits until they are ready
and have finished their work, and replaces the checkpoint with that state.`

const resetExample = `  kluster reset

  # Keep the data that was seeded into memory, as in Redis
  kluster reset seeded --cluster dev --restart-pods=false

  # Start over with a rebuilt image
  kluster reset --load operator:dev`

func newResetCmd(a *app) *cobra.Command {
	var opt resetOptions
	var images []string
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
			result, err := reset.Run(cmd.Context(), env, opt.resolve(cmd))
			return printReset(a, result, err, opt.output.Value)
		},
	}
	addCheckpointArg(a, cmd, &opt.Cluster, &opt.Name)
	cmd.Flags().StringArrayVar(&images, "load", nil, "`IMAGE` or image archive to run from now on; replaces the checkpoint (repeatable)")
	opt.addTo(cmd)
	return cmd
}

const snapshotRestoreLong = `Return a running cluster to a snapshot that was saved from it, as "kluster reset" does for a
checkpoint. To create a new cluster from a snapshot, use "kluster create --from".`

func newSnapshotRestoreCmd(a *app) *cobra.Command {
	var opt resetOptions
	var from command.From
	cmd := &cobra.Command{
		Use:               "restore NAME | FILE | REGISTRY/REPOSITORY:TAG",
		Short:             "Return a running cluster to one of its snapshots",
		Long:              snapshotRestoreLong,
		Example:           "  kluster snapshot restore base",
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
			result, err := reset.Restore(cmd.Context(), env, s, opt.resolve(cmd))
			return printReset(a, result, err, opt.output.Value)
		},
	}
	a.AddCluster(cmd, &opt.Cluster)
	from.AddIdentity(cmd)
	opt.addTo(cmd)
	return cmd
}

// resetOptions holds the flags that "reset" and "snapshot restore" share.
type resetOptions struct {
	reset.Options
	volumes bool
	output  command.Choice
}

func (o *resetOptions) addTo(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&o.Hard, "hard", false, "always restore etcd and restart the control plane")
	cmd.Flags().BoolVar(&o.volumes, "volumes", true, "restore the volumes whose data has changed; false keeps their data")
	addRestartPods(cmd)
	addTimeout(cmd, &o.Timeout, "time limit for the whole command")
	command.AddOutput(cmd, &o.output, command.FormatName)
}

func (o *resetOptions) resolve(cmd *cobra.Command) reset.Options {
	o.KeepVolumes = !o.volumes
	o.Restart = restartPolicyOf(cmd)
	return o.Options
}

const restartPodsFlag = "restart-pods"

func addRestartPods(cmd *cobra.Command) {
	cmd.Flags().Bool(restartPodsFlag, false, "restart all of your pods, or with false only changed ones (default: all that lose no files)")
}

func restartPolicyOf(cmd *cobra.Command) reset.RestartPolicy {
	isTrue, _ := cmd.Flags().GetBool(restartPodsFlag) // addRestartPods has defined it
	switch {
	case isTrue:
		return reset.RestartAll
	case cmd.Flags().Changed(restartPodsFlag):
		return reset.RestartNone
	}
	return reset.RestartSafely
}

// volumeMessages holds formats that take a volume's path and node.
var volumeMessages = map[reset.VolumeAction]string{
	reset.VolumeDeleted:       "deleted the new volume %s on %s",
	reset.VolumeRestored:      "restored volume %s on %s",
	reset.VolumeRestoredEmpty: "warning: volume %s on %s is empty, because the snapshot has no volume data",
	reset.VolumeKept:          "warning: left volume %s on %s unchanged, because its data was not saved",
}

// emptyDirMessages holds formats that take an emptyDir volume's name and pod. The reset's error names the losses.
var emptyDirMessages = map[reset.VolumeAction]string{
	reset.VolumeRestored:   "restored emptyDir %q of pod %s",
	reset.VolumeEmptied:    "warning: emptyDir %q of pod %s starts empty, because the pod runs another build",
	reset.VolumeUnrecorded: "warning: emptyDir %q of pod %s starts empty, and kluster has no record of what it held",
	reset.VolumeKept:       "warning: left emptyDir %q of pod %s unchanged, because its data was not saved",
}

// printReset prints a result, if there is one, and returns the reset's error.
func printReset(a *app, r *reset.Result, resetErr error, format string) error {
	if r == nil {
		return resetErr
	}
	noteNodesAndVolumes(a, r)
	notePods(a, r)
	took := status.Short(time.Duration(r.Seconds * float64(time.Second)))
	line := fmt.Sprintf("cluster %q is reset to %q after %s (%s)", r.Cluster, r.Checkpoint, took, describePath(r))
	return finish(a, r.Outcome, outcome.Summary{Done: line}, cmp.Or(a.Print(format, r, r.Cluster), resetErr), outcome.IfBroken)
}

func noteNodesAndVolumes(a *app, r *reset.Result) {
	for _, node := range r.NodesWithoutData {
		a.Reporter().Note("warning: the snapshot has no volumes of %s, which was not running when it was saved", node)
	}
	for _, c := range r.Changes {
		if c.Kind == reset.FileKind && c.APIVersion == "" {
			a.Reporter().Note("undid: %s", c)
		}
	}
	for _, v := range r.Volumes {
		if v.Pod == "" {
			a.Reporter().Note(volumeMessages[v.Action], v.Path, v.Node)
		} else if message, exists := emptyDirMessages[v.Action]; exists {
			a.Reporter().Note(message, path.Base(v.Path), v.Pod)
		}
	}
}

func notePods(a *app, r *reset.Result) {
	if len(r.Pods) > 0 {
		a.Reporter().Note("%s started again", status.Count(len(r.Pods), "pod"))
	}
	for _, kept := range r.KeptPods {
		a.Reporter().Note("%s", kept)
	}
	for _, pod := range r.Unchecked {
		a.Reporter().Note("warning: pod %s has restarted, and kluster cannot tell whether it has lost files", pod)
	}
	for _, pod := range r.NotListening {
		a.Reporter().Note("warning: pod %s does not listen on all of its ports again", pod)
	}
	for _, pod := range r.Finished {
		a.Reporter().Note("warning: pod %s has finished, and does not run again with the new image", pod)
	}
	if len(r.Restarted) > 0 {
		a.Reporter().Note("restarted %s, and replaced checkpoint %q", status.Count(len(r.Restarted), "pod"), r.Checkpoint)
	}
}

func describePath(r *reset.Result) string {
	how := "undid " + status.Count(len(r.Changes), "change")
	switch {
	case r.Hard:
		how = "restored etcd: " + r.Reason
	case r.Path == "restart":
		how += ", and restarted the controllers"
	}
	return how
}
