package klustertest

import (
	"context"
	"errors"
	"path"
	"strings"
)

// Cluster is a leased cluster.
type Cluster struct {
	Name string
	// Kubeconfig has admin credentials. KubeconfigPath is a file with the same content, which is
	// removed when the lease ends.
	Kubeconfig     []byte
	KubeconfigPath string
	// EvidenceDir is created if the test fails. It has the file diff.txt and the directory logs.
	EvidenceDir string
	// Binary runs the commands that Cluster has no method for. Pass them "--cluster" and Name.
	Binary Binary

	lease     string
	keepsPods bool
	crashes   crashCheck
}

// args returns a kluster command line that selects the cluster.
func (c *Cluster) args(words ...string) []string { return append(words, "--cluster="+c.Name) }

func (c *Cluster) run(ctx context.Context, args ...string) error {
	_, err := c.Binary.Run(ctx, args...)
	return err
}

// Load loads images into all nodes. Each is the name of an image in Docker, or the path of an image
// archive. A reset keeps loaded images.
func (c *Cluster) Load(ctx context.Context, images ...string) error {
	return c.run(ctx, append(c.args("load"), images...)...)
}

// Exec runs a command as root in a node, such as "control-plane-1", and returns its standard output.
// If the command fails, or the node does not exist, the error is an [*ExecError].
func (c *Cluster) Exec(ctx context.Context, node string, command ...string) ([]byte, error) {
	args := append(c.args("exec", node), "--")
	out, err := c.Binary.Run(ctx, append(args, command...)...)
	var failed *CommandError
	if errors.As(err, &failed) {
		return out, &ExecError{Node: node, Command: command, ExitCode: failed.ExitCode, Stderr: failed.Stderr}
	}
	return out, err
}

// ExportLogs saves the logs of all nodes and pods, the API objects and the events. dir must be a new
// or empty directory.
func (c *Cluster) ExportLogs(ctx context.Context, dir string) error {
	return c.run(ctx, append(c.args("export", "logs"), "--", dir)...)
}

// Checkpoint records the cluster's state, so that [Cluster.Reset] can return to it during this lease.
// It replaces a checkpoint of the same name. An empty name means "default".
func (c *Cluster) Checkpoint(ctx context.Context, name string) error {
	if err := c.rememberCrashes(ctx); err != nil {
		return err
	}
	return c.run(ctx, withName(c.args("checkpoint", "save", "--force"), name)...)
}

// withName appends a checkpoint's name, unless it is empty.
func withName(args []string, name string) []string {
	if name == "" {
		return args
	}
	return append(args, name)
}

// ResetOptions configures [Cluster.Reset].
type ResetOptions struct {
	// Checkpoint defaults to the newest one. The checkpoint "created" is the state at the start of the
	// lease.
	Checkpoint string
	// Hard forces a hard reset, which replaces etcd's data and restarts the control plane.
	Hard bool
	// KeepVolumes leaves the data in the existing volumes as it is.
	KeepVolumes bool
	// By default, your pods start again, unless that could lose files. RestartPods restarts those too.
	// KeepPods restarts only the pods that have changed, which keeps data that was seeded into memory.
	// If neither is set, the lease's KeepPods applies.
	RestartPods, KeepPods bool
}

// Reset returns the cluster to a checkpoint, and clears its faults. Existing clients keep working.
func (c *Cluster) Reset(ctx context.Context, opt ResetOptions) error {
	args, err := withRestartFlag(c.args("reset"), opt.RestartPods, opt.KeepPods || c.keepsPods && !opt.RestartPods)
	if err != nil {
		return err
	}
	args = withFlag(args, "hard", opt.Hard)
	if opt.KeepVolumes {
		args = append(args, "--volumes=false")
	}

	if err := c.rememberCrashes(ctx); err != nil {
		return err
	}
	return c.run(ctx, withName(args, opt.Checkpoint)...)
}

// Change is an object or a volume that differs from a checkpoint.
type Change struct {
	// Type is "added", "changed" or "deleted".
	Type                              string
	APIVersion, Kind, Namespace, Name string
	// Fields lists the paths of the changed fields.
	Fields []string
	// Addon names the add-on with which kluster installed an added object.
	Addon string
}

// String returns a line such as "changed Deployment default/web (spec.replicas)".
func (c Change) String() string {
	line := c.Type + " " + c.Kind + " " + path.Join(c.Namespace, c.Name)
	if len(c.Fields) == 0 {
		return line
	}
	return line + " (" + strings.Join(c.Fields, ", ") + ")"
}

// Diff returns what has changed since a checkpoint, or since the newest one if the name is empty.
func (c *Cluster) Diff(ctx context.Context, checkpoint string) ([]Change, error) {
	return runJSON[[]Change](ctx, c.Binary, withName(c.args("diff"), checkpoint)...)
}
