package kluster

import (
	"context"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/ops/checkpoint"
)

// Checkpoint records the cluster's state, so that [Cluster.Reset] can return to it. It replaces a
// checkpoint of the same name. An empty name means "default".
func (c *Cluster) Checkpoint(ctx context.Context, name string) error {
	_, err := checkpoint.Save(ctx, c.engine.env, checkpoint.SaveOptions{Cluster: c.name, Name: name, Force: true})
	return markNotFound(err)
}

// ResetOptions configures [Cluster.Reset].
type ResetOptions struct {
	// Checkpoint is the name of the checkpoint. It defaults to the newest one. Every cluster has the
	// checkpoint "created", which is its state at the end of [Engine.Create].
	Checkpoint string
	// Hard forces a hard reset, which replaces etcd's data and restarts the control plane.
	Hard bool
	// Volumes also restores the data of volumes that existed at the checkpoint.
	Volumes bool
	// RestartPods restarts all of your pods, which also clears their memory and files.
	RestartPods bool
	// Timeout defaults to five minutes.
	Timeout time.Duration
}

// Reset restores the cluster to a checkpoint, clears its faults and starts stopped nodes. Existing
// clients keep working. It fails if any difference from the checkpoint remains; see docs/reset.md.
func (c *Cluster) Reset(ctx context.Context, opt ResetOptions) error {
	_, err := checkpoint.Reset(ctx, c.engine.env, checkpoint.ResetOptions{
		Cluster: c.name, Name: opt.Checkpoint, Hard: opt.Hard, Volumes: opt.Volumes, RestartPods: opt.RestartPods,
		Timeout: opt.Timeout,
	})
	return markNotFound(err)
}

// Change is an object that differs from a checkpoint.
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
func (c Change) String() string { return checkpoint.Change(c).String() }

// Diff returns the objects that changed since a checkpoint, or since the newest one if name is empty.
func (c *Cluster) Diff(ctx context.Context, name string) ([]Change, error) {
	changes, err := checkpoint.Diff(ctx, c.engine.env, c.name, name)
	return xslices.Map(changes, func(c checkpoint.Change) Change { return Change(c) }), markNotFound(err)
}
