package component

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

var stateDir = path.Dir(nodespec.ReplacedBin)

// node is a running node and the user-supplied binaries that are installed in it.
type node struct {
	apiservers.Member
	env      *cluster.Env
	runtime  cri.Runtime
	replaced []nodespec.Replacement
	// session is nil until a transaction begins.
	session *agentclient.Session
}

// openNodes returns the named nodes (default: all), control planes first. The caller must hold the
// cluster's lock, because openNodes rolls back any edits left by a killed kluster process.
func openNodes(ctx context.Context, env *cluster.Env, machines []cluster.Node, names []string) ([]*node, error) {
	var nodes []*node
	for _, m := range machines {
		switch named := slices.Contains(names, m.Name); {
		case named && m.IsLoadBalancer():
			return nil, &cluster.InputError{Err: fmt.Errorf("%s is the load balancer, not a node", m.Name)}
		case m.IsLoadBalancer(), len(names) > 0 && !named:
			continue
		case m.State != provider.StateRunning:
			return nil, cluster.PreconditionError(fmt.Errorf("node %s is %s", m.Name, m.State),
				"select other nodes with --node, or start it: kluster node start %s", m.Name)
		}
		n := &node{Member: apiservers.Member{Node: m}, env: env}
		if err := n.open(ctx); err != nil {
			return nil, fmt.Errorf("node %s: %w", m.Name, err)
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

func (n *node) open(ctx context.Context) (err error) {
	if err := n.settle(ctx); err != nil {
		return err
	}
	if n.NodeConf, err = n.Config(ctx); err != nil {
		return err
	}
	if n.runtime, err = cri.Get(n.NodeConf.Runtime); err != nil {
		return err
	}
	if n.runtime.InKubelet() {
		return cluster.PreconditionError(fmt.Errorf("cannot replace components on a node whose container runtime is %s", n.runtime.Name), "use another container runtime")
	}
	n.replaced, err = n.Replacements(ctx)
	return err
}

// replacement looks up the user-supplied binary that is installed for the named component.
func (n *node) replacement(name string) (r nodespec.Replacement, ok bool) {
	i := slices.Index(cluster.ReplacedNames(n.replaced), name)
	if i < 0 {
		return r, false
	}
	return n.replaced[i], true
}

// settle rolls back what was never committed, and makes the node boot with an agent that does so too.
func (n *node) settle(ctx context.Context) error {
	return agentclient.Do(ctx, n.Node, agentapi.StepTakeOver, agentapi.StepRollBack.With(agentapi.BuildTransaction), agentapi.StepUnstage)
}

// unstage removes the binaries that were copied to the node but not installed. It ignores errors,
// because the next attempt to change a component also removes them.
func (n *node) unstage(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.InspectTimeout)
	defer cancel()
	_ = agentclient.Do(ctx, n.Node, agentapi.StepUnstage)
}

func staged(name string) string { return path.Join(agentapi.StagedDir, name) }
