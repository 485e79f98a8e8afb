// Package upgrade upgrades Kubernetes in running clusters, one node at a time.
package upgrade

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/logs/nodehistory"
	"github.com/kluster-project/kluster/internal/workload"
)

// Options configures Run.
type Options struct {
	Cluster string
	To      string // the target version, such as "v1.37.3"
	// Force allows deleting pods that have no controller.
	Force bool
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
func Run(ctx context.Context, env *cluster.Env, opt Options) ([]Upgraded, error) {
	machines, err := cluster.Existing(ctx, env.Provider, opt.Cluster)
	if err != nil {
		return nil, err
	}
	nodes, err := planNodes(ctx, env, &opt)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(nodes, (*node).due) {
		return upgradeEach(ctx, env, opt, nodes)
	}
	// Get the new binaries and images before locking, so a build does not block other commands.
	parts, err := collectParts(ctx, env, opt, nodes[0])
	if err != nil {
		return nil, fmt.Errorf("getting Kubernetes %s: %w; nothing was changed", opt.To, err)
	}
	defer parts.close()
	ctx, unlock, err := clusterlock.Acquire(ctx, env, clusterlock.UpgradeWork, opt.Cluster, machines)
	if err != nil {
		return nil, err
	}
	defer unlock()
	if nodes, err = planNodes(ctx, env, &opt); err != nil { // the nodes may have changed before the lock was taken
		return nil, err
	}
	if err := parts.distribute(ctx, nodes); err != nil {
		return nil, fmt.Errorf("%w; running workloads were not affected", err)
	}
	defer nodehistory.NoteCommand(ctx, env.Provider, opt.Cluster, "upgrade", time.Now())
	workloads := workload.Begin(ctx, env, workload.Options{Cluster: opt.Cluster, Client: nodes[0].drain.Client, Trial: true})
	for _, n := range nodes {
		n.drain.IsBroken = workloads.IsBroken
	}
	done, err := upgradeEach(ctx, env, opt, nodes)
	verdict, err := workloads.End(ctx, err, opt.Timeout)
	verdict.Report(env.Reporter)
	for i := range done {
		done[i].Verdict = verdict
	}
	return done, err
}

func upgradeEach(ctx context.Context, env *cluster.Env, opt Options, nodes []*node) ([]Upgraded, error) {
	var done []Upgraded
	for _, n := range nodes {
		began := time.Now()
		result := Upgraded{Node: n.drain.Machine.Name, From: n.from, To: opt.To, Upgraded: n.due()}
		if !result.Upgraded {
			env.Reporter.Note("%s already runs %s", n.drain.Machine.Name, opt.To)
			if err := n.drain.Release(ctx); err != nil {
				return done, fmt.Errorf("node %s: %w", n.drain.Machine.Name, err)
			}
		} else if err := n.run(ctx); err != nil {
			return done, err
		}
		result.Seconds = time.Since(began).Seconds()
		done = append(done, result)
	}
	return done, nil
}
