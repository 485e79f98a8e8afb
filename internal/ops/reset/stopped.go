package reset

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"path"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/lifecycle"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/etcddb"
	"github.com/kluster-project/kluster/provider"
)

// This file handles clusters with stopped or paused machines.

const startTimeout = time.Minute

// errUnreadable means that a node's checkpoints can be read only after it has started.
var errUnreadable = errors.New("the node does not run")

// startMachines starts or resumes the machines that are not running, unless the reset will be refused.
func (r *reset) startMachines(ctx context.Context, loadSource loader) error {
	t := r.target
	if !slices.ContainsFunc(t.Machines, func(n cluster.Node) bool { return n.State != provider.StateRunning }) {
		return nil
	}
	if !r.opt.pooled { // a pool deletes a cluster that it cannot reset
		if err := r.checkStopped(ctx, loadSource); err != nil && !errors.Is(err, errUnreadable) {
			return err
		}
	}
	_, err := lifecycle.Run(ctx, t.Env, lifecycle.Options{Verb: lifecycle.Start, Cluster: t.Name, Timeout: startTimeout})
	// After a timeout, continue: the nodes may become Ready only after the reset.
	if _, late := errors.AsType[*steps.TimeoutError](err); err != nil && (!late || ctx.Err() != nil) {
		return err
	}
	r.target, err = find(ctx, t.Env, t.Name)
	return err
}

func (r *reset) checkStopped(ctx context.Context, loadSource loader) (err error) {
	if r.from, err = loadSource(r.target, ctx); err != nil {
		return err
	}
	if err := r.target.readConfigs(ctx, nil); err != nil {
		return err
	}
	return r.checkSource()
}

// loadInfo is like load, for a node that does not run. The result has no objects or volumes.
func (t *target) loadInfo(ctx context.Context, name string) (*source, error) {
	var all []Info
	// The files hold etcd's database and the volumes, so only their headers are decoded.
	err := t.nodes[0].Walk(ctx, nodespec.CheckpointDir, func(f nodespec.File, r io.Reader) error {
		if path.Ext(f.Path) != ".checkpoint" {
			return nil
		}
		var info Info
		if err := json.NewDecoder(r).Decode(&info); err != nil {
			return err
		}
		all = append(all, info)
		return nil
	})
	if err != nil {
		return nil, errUnreadable
	}
	slices.SortFunc(all, func(a, b Info) int { return b.Created.Compare(a.Created) })
	info, found := xslices.Find(all, func(i Info) bool { return name == "" || i.Name == name })
	if !found {
		return nil, t.unknown(name, all)
	}
	return &source{Info: info, title: titleOf(info), db: &etcddb.DB{}}, nil
}
