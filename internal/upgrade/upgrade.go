// Package upgrade upgrades Kubernetes in running clusters, one node at a time.
package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/change"
	"github.com/kluster-project/kluster/internal/change/changespec"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/workload"
)

// Options configures Run.
type Options struct {
	Cluster string
	To      string // the target version, such as "v1.37.3"
	// Force allows deleting pods that have no controller, and losing etcd's quorum.
	Force bool
	// Check is the user's test, a shell command that runs before and after the upgrade.
	Check string
	// Timeout is the time limit for upgrading each node.
	Timeout time.Duration

	images archive // set by tests to avoid a build
}

// Upgraded is the result for one node.
type Upgraded struct {
	Node     string  `json:"node"`
	From     string  `json:"from"` // such as "v1.36.8"
	To       string  `json:"to"`
	Upgraded bool    `json:"upgraded"` // false if the node already ran the target version
	Seconds  float64 `json:"seconds"`
	// Verdict covers the whole command, so it is the same for all nodes.
	Verdict *workload.Verdict `json:"verdict,omitempty"`
}

// Run upgrades all nodes of a cluster, control planes first. If the first control plane of an HA
// cluster fails, it is rolled back. After any other failure, or if the process is killed, calling
// Run again resumes the upgrade. Run returns the results of the finished nodes even on error.
func Run(ctx context.Context, env *cluster.Env, opt Options) ([]Upgraded, *workload.Verdict, error) {
	how := change.Options{Kind: changespec.Upgrade, Cluster: opt.Cluster, Force: opt.Force, Timeout: opt.Timeout, Check: opt.Check}
	r := &run{opt: opt}
	verdict, err := change.Run(ctx, env, how, r.upgradeAll)
	if errors.Is(err, errNeedsParts) { // the lock is released, so that a build does not block other commands
		if r.parts, err = collectParts(ctx, env, r.opt, r.nodes[0]); err != nil {
			return nil, nil, fmt.Errorf("getting Kubernetes %s: %w; nothing was changed", r.opt.To, err)
		}
		defer r.parts.close()
		verdict, err = change.Run(ctx, env, how, r.upgradeAll)
	}

	for i := range r.done {
		r.done[i].Verdict = verdict
	}
	return r.done, verdict, err
}

// run is the state of one command.
type run struct {
	opt   Options
	nodes []*node
	parts *parts
	done  []Upgraded
}

var errNeedsParts = errors.New("nodes lack the new binaries")

func (r *run) upgradeAll(ctx context.Context, c *change.Cluster) (err error) {
	if r.nodes, err = planNodes(ctx, c, &r.opt); err != nil {
		return err
	}
	isDue := slices.ContainsFunc(r.nodes, (*node).due)
	if isDue && r.parts == nil {
		return errNeedsParts
	}

	if err := c.Begin(ctx); err != nil {
		return err
	}
	if isDue {
		if err := r.parts.distribute(ctx, r.nodes); err != nil {
			return fmt.Errorf("%w; running workloads were not affected", err)
		}
	}

	turns := xslices.Map(r.nodes, (*node).turn)
	took, err := change.Roll(ctx, c, turns)
	for i, duration := range took {
		n := r.nodes[i]
		r.done = append(r.done, Upgraded{
			Node: n.drain.Machine.Name, From: n.from, To: r.opt.To, Upgraded: turns[i].Skip == "", Seconds: duration.Seconds(),
		})
	}
	return err
}
