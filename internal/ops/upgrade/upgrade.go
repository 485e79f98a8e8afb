// Package upgrade upgrades Kubernetes in running clusters, one node at a time.
package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/spec/changespec"
)

// Options configures Run.
type Options struct {
	Cluster string
	To      string // the target version, such as "v1.37.3"
	// Force allows deleting pods that have no controller, and losing etcd's quorum.
	Force bool
	// Check is the user's test, a shell command that runs before and after the upgrade.
	Check string
	// Watch is how long pods must keep working afterwards, if not the default.
	Watch time.Duration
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
	// Outcome covers the whole command, so it is the same for all nodes.
	outcome.Outcome
}

// Run upgrades all nodes of a cluster, control planes first. If the first control plane of an HA
// cluster fails, it is rolled back. After any other failure, or if the process is killed, calling
// Run again resumes the upgrade. Run returns the results of the finished nodes even on error.
func Run(ctx context.Context, env *cluster.Env, opt Options) ([]Upgraded, outcome.Outcome, error) {
	r := &run{opt: opt}
	defer r.close()
	o, err := change.Run(ctx, env, change.Options{
		Kind: changespec.Upgrade, Cluster: opt.Cluster, Force: opt.Force, Timeout: opt.Timeout,
		Watch: opt.Watch, Check: opt.Check, Prepare: r.prepare,
	}, r.upgradeAll)

	for i := range r.done {
		r.done[i].Outcome = o
	}
	return r.done, o, err
}

// run is the state of one command.
type run struct {
	opt   Options
	parts *parts
	done  []Upgraded
}

func (r *run) close() {
	if r.parts != nil {
		r.parts.close()
	}
}

// prepare finds or builds the new version, unless the upgrade would be refused.
func (r *run) prepare(ctx context.Context, c *change.Change) error {
	nodes, err := planNodes(ctx, c, &r.opt)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(nodes, (*node).due) {
		return nil
	}

	collected, err := collectParts(ctx, c.Env, r.opt, nodes[0])
	if err != nil {
		return fmt.Errorf("getting Kubernetes %s: %w; nothing was changed", r.opt.To, err)
	}
	r.parts = collected
	return nil
}

func (r *run) upgradeAll(ctx context.Context, c *change.Change) error {
	nodes, err := planNodes(ctx, c, &r.opt)
	if err != nil {
		return err
	}
	due := xslices.Filter(nodes, (*node).due)
	if len(due) > 0 && r.parts == nil {
		return errors.New("another command has changed the cluster; run the upgrade again")
	}

	if err := nodes[0].prepareWayBack(ctx, c); err != nil {
		return err
	}
	if err := c.Begin(ctx, namesToStop(due)...); err != nil {
		return err
	}
	if len(due) > 0 {
		if err := r.prepareNodes(ctx, nodes); err != nil {
			return fmt.Errorf("%w; running workloads were not affected", err)
		}
	}

	turns := xslices.Map(nodes, (*node).turn)
	took, err := change.Roll(ctx, c, turns)
	for i, duration := range took {
		r.done = append(r.done, nodes[i].result(c.Recovered(), duration))
	}
	return err
}

// prepareNodes copies the new version into the nodes, and meanwhile tries their kubelets.
func (r *run) prepareNodes(ctx context.Context, nodes []*node) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, n := range xslices.Filter(nodes, (*node).due) {
		group.Go(func() error { return n.tryOldKubelet(ctx) })
	}
	group.Go(func() error { return r.parts.distribute(ctx, nodes) })
	return group.Wait()
}

// namesToStop returns none if a node is out of service already, because the quorum may depend on its upgrade.
func namesToStop(due []*node) []string {
	if slices.ContainsFunc(due, func(n *node) bool { return n.drain.HalfChanged }) {
		return nil
	}
	return xslices.Map(due, func(n *node) string { return n.drain.Node.Name })
}

// result counts a node as upgraded if the command that this one continues has done that.
func (n *node) result(recovered []*change.NodeChange, took time.Duration) Upgraded {
	result := Upgraded{Node: n.drain.Node.Name, From: n.from, To: n.opt.To, Upgraded: n.due(), Seconds: took.Seconds()}
	for _, earlier := range recovered {
		if earlier.Name == result.Node && earlier.To.Kubernetes == result.To {
			result.From = earlier.From.Kubernetes
			result.Upgraded = true
		}
	}
	return result
}
