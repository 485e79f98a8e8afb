package load

import (
	"context"
	"errors"
	"fmt"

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

// Missed describes the loads that happened while a node was down.
type Missed struct {
	// Names are the tags and digests of their images.
	Names []string

	files []string
}

// ReadMissed returns the loads that a node has missed. There are none if Names is empty.
func ReadMissed(ctx context.Context, n cluster.Node) (Missed, error) {
	names, files, err := readRecords(ctx, n, missedDir)
	return Missed{Names: names, files: files}, err
}

// Forget removes the records from a running node.
func (m Missed) Forget(ctx context.Context, n cluster.Node) error {
	return n.Run(ctx, append([]string{"rm", "-f"}, m.files...)...)
}
