package localvolume

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
)

const parallelCopies = 4

// Capture copies etcd and all volumes that the copy of etcd refers to.
type Capture struct {
	// Nodes are the running nodes.
	Nodes []cluster.Node
	// IsHostMount reports whether a volume belongs to the host. Such a volume is skipped, because a
	// restore must not overwrite it.
	IsHostMount func(Volume) bool
	// Freeze freezes the pods that use the volumes until everything is copied.
	Freeze     bool
	CopyEtcd   func(context.Context) error
	CopyVolume func(context.Context, Volume) error
	// Known, if not nil, lists the volumes to freeze at first. Its emptyDir volumes are copied too.
	Known []Volume
	// Finish, if set, is called with the copied volumes while their pods are still frozen.
	Finish func(context.Context, []Volume) error
}

// Run returns the volumes that it copied, in the order of c.Nodes.
func (c Capture) Run(ctx context.Context, env *cluster.Env) ([]Volume, error) {
	var all []Volume
	early := slices.DeleteFunc(slices.Clone(c.Known), c.IsHostMount)
	if c.Freeze && c.Known == nil {
		found, err := listAll(ctx, c.Nodes)
		if err != nil {
			return nil, err
		}
		early = slices.DeleteFunc(found, c.IsHostMount)
	}
	err := whileFrozen(ctx, early, func() (err error) {
		if err := c.CopyEtcd(ctx); err != nil {
			return err
		}
		// A provisioner creates a directory before its PersistentVolume, so only a list that is taken
		// after the copy of etcd is complete.
		all, err = c.listForCopy(ctx, env)
		if err != nil {
			return err
		}
		all = append(all, xslices.Filter(early, func(v Volume) bool { return v.Pod != "" })...)
		late := xslices.Filter(all, func(v Volume) bool { return c.Freeze && !slices.ContainsFunc(early, v.is) })
		return whileFrozen(ctx, late, func() error { return c.copyVolumes(ctx, all) })
	})
	return all, err
}

func (v Volume) is(other Volume) bool { return v.Node.ID == other.Node.ID && v.Dir == other.Dir }

func (c Capture) listForCopy(ctx context.Context, env *cluster.Env) ([]Volume, error) {
	all, err := listAll(ctx, c.Nodes)
	for _, v := range xslices.Filter(all, c.IsHostMount) {
		env.Reporter.Note("skipping volume %s on %s: it is mounted from the host", v.Dir, v.Node.Name)
	}
	return slices.DeleteFunc(all, c.IsHostMount), err
}

func (c Capture) copyVolumes(ctx context.Context, all []Volume) error {
	group, each := errgroup.WithContext(ctx)
	group.SetLimit(parallelCopies)
	for _, v := range all {
		group.Go(func() error { return c.CopyVolume(each, v) })
	}
	if err := group.Wait(); err != nil || c.Finish == nil {
		return err
	}
	return c.Finish(ctx, all)
}

func listAll(ctx context.Context, nodes []cluster.Node) ([]Volume, error) {
	byNode, err := xslices.Collect(ctx, nodes, func(ctx context.Context, n cluster.Node) ([]Volume, error) {
		dirs, err := List(ctx, n)
		return xslices.Map(dirs, func(dir string) Volume { return Volume{Node: n, Dir: dir} }), err
	})
	if err != nil {
		return nil, err
	}
	return slices.Concat(byNode...), nil
}
