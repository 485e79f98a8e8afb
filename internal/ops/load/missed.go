package load

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// missedDir has a file for each load that a node missed, so that concurrent loads do not overwrite each other.
const missedDir = "/var/lib/kubelet/kluster/missed-loads"

func isDown(n cluster.Node) bool { return n.State != provider.StateRunning }

func downError(n cluster.Node) error {
	return cluster.PreconditionError(fmt.Errorf("cannot load images into %s: the node is %s", n.Name, n.State), "start it: kluster node start %s", n.Name)
}

// splitByState separates the nodes that are running now from the others. It fails if none is running.
func splitByState(ctx context.Context, env *cluster.Env, nodes []cluster.Node) (up, down []cluster.Node, err error) {
	if len(nodes) == 0 {
		return nil, nil, nil
	}
	machines, err := cluster.Machines(ctx, env, nodes[0].Labels[nodespec.LabelCluster])
	if err != nil {
		return nil, nil, err
	}

	for _, n := range nodes {
		if now, found := xslices.Find(machines, func(m cluster.Node) bool { return m.ID == n.ID }); found && isDown(now) {
			down = append(down, now)
		} else {
			up = append(up, n)
		}
	}
	if len(up) == 0 {
		return nil, nil, downError(down[0])
	}
	return up, down, nil
}

// recordMissed leaves the names of the images in nodes that are down.
func recordMissed(ctx context.Context, env *cluster.Env, nodes []cluster.Node, src imagestream.Source) error {
	file := recordOf(missedDir, namesIn(src))

	var errs []error
	for _, n := range nodes {
		if err := n.PutFiles(ctx, file); err != nil {
			errs = append(errs, fmt.Errorf("%s is %s and lacks the images, and recording that failed: %w", n.Name, n.State, err))
			continue
		}
		env.Reporter.Note("warning: %s is %s, so it lacks the images until you run: kluster node start %[1]s", n.Name, n.State)
	}
	return errors.Join(errs...)
}

// Missed returns the tags and digests of the images that were loaded while a node was down.
func Missed(ctx context.Context, n cluster.Node) ([]string, error) {
	names, _, err := readRecords(ctx, n, missedDir)
	return names, err
}

// ForgetMissed removes the names of images that running nodes have now from their records.
func ForgetMissed(ctx context.Context, nodes []cluster.Node, names []string) error {
	return xslices.Parallel(ctx, nodes, func(ctx context.Context, n cluster.Node) error {
		if err := forgetMissed(ctx, n, names); err != nil {
			return fmt.Errorf("updating the missed loads of %s: %w", n.Name, err)
		}
		return nil
	})
}

func forgetMissed(ctx context.Context, n cluster.Node, names []string) error {
	missed, files, err := readRecords(ctx, n, missedDir)
	if err != nil {
		return err
	}
	left := slices.DeleteFunc(slices.Clone(missed), func(name string) bool { return slices.Contains(names, name) })
	if len(left) == len(missed) {
		return nil
	}

	if len(left) > 0 { // written first, so that a kill loses nothing
		file := recordOf(missedDir, left)
		if err := n.PutFiles(ctx, file); err != nil {
			return err
		}
		files = slices.DeleteFunc(files, func(path string) bool { return path == file.Path })
	}
	return n.Run(ctx, append([]string{"rm", "-f"}, files...)...)
}
