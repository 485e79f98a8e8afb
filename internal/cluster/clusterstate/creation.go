package clusterstate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// ExistsError reports that a cluster name is already in use.
type ExistsError struct {
	Name, Why string
	// By is the process that is still creating the cluster, if any.
	By *clusterlock.Holder
	// IsDown is true if a machine of the cluster is stopped or paused.
	IsDown bool
}

func (e *ExistsError) Error() string { return fmt.Sprintf("cluster %q %s", e.Name, e.Why) }

// Hint suggests how to resolve the conflict.
func (e *ExistsError) Hint() string {
	if e.By != nil {
		return "choose another --name, or " + e.By.Wait()
	}
	if e.IsDown {
		return fmt.Sprintf("start it: kluster start %[1]s; or choose another --name, or delete it: kluster delete %[1]s", e.Name)
	}
	return fmt.Sprintf("use the existing cluster, choose another --name, or delete it: kluster delete %s", e.Name)
}

// ExitCode returns failure.CodeHost.
func (e *ExistsError) ExitCode() int { return failure.CodeHost }

// LostName returns the error to report when a new cluster's first container has a name conflict. If
// another process is creating the same cluster, the error identifies that process.
func LostName(ctx context.Context, env *cluster.Env, name string, taken error) error {
	for began := time.Now(); time.Since(began) < clusterlock.RaceTime && wait.For(ctx, clusterlock.RacePoll); {
		if _, err := DeadCreations(ctx, env, name); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w: %w", &ExistsError{Name: name, Why: "needs a container name that is already in use"}, taken)
}

// DeadCreations returns the creation IDs of abandoned attempts to create the named cluster. It
// returns an *ExistsError if the cluster exists or is being created.
func DeadCreations(ctx context.Context, env *cluster.Env, name string) ([]string, error) {
	creations, err := creations(ctx, env, name)
	if err != nil {
		return nil, err
	}
	var dead []string
	for id, nodes := range creations {
		state, by, err := StateOf(ctx, env.Provider, nodes)
		if err != nil {
			return nil, err
		}
		switch state {
		case CreateDone:
			isDown := statusOf(state, xslices.Filter(nodes, cluster.Node.IsMachine)) != Running
			return nil, &ExistsError{Name: name, Why: "already exists", IsDown: isDown}
		case CreateRuns:
			return nil, &ExistsError{Name: name, Why: "is being created by " + by.String(), By: by}
		default:
			dead = append(dead, id)
		}
	}
	return dead, nil
}

// ClearName removes the leftovers of abandoned attempts to create the named cluster. It does not
// affect an attempt that is still running.
func ClearName(ctx context.Context, env *cluster.Env, name string) error {
	dead, err := DeadCreations(ctx, env, name)
	if err != nil {
		return err
	}
	for _, id := range dead {
		env.Reporter.Note("cleaning up after an interrupted create of cluster %q", name)
		sel := provider.Selector{nodespec.LabelCluster: name, nodespec.LabelCreation: id}
		if err := env.Provider.Remove(ctx, sel); err != nil {
			return err
		}
	}
	return nil
}

// creations groups a cluster's machines by creation ID, which is unique to each attempt to create
// the cluster. If an attempt left only a network, its ID maps to nil.
func creations(ctx context.Context, env *cluster.Env, name string) (map[string][]cluster.Node, error) {
	sel := provider.Selector{nodespec.LabelCluster: name}
	// List networks first. A concurrent "kluster create" creates a container and then the network.
	// If we listed containers first, we could see only the network and mistake it for a leftover.
	nets, err := env.Provider.Networks(ctx, sel)
	if err != nil {
		return nil, err
	}
	nodes, err := env.Select(ctx, sel)
	if err != nil {
		return nil, err
	}
	byID := map[string][]cluster.Node{}
	for _, n := range nets {
		byID[n.Labels[nodespec.LabelCreation]] = nil
	}
	for _, n := range nodes {
		id := n.Labels[nodespec.LabelCreation]
		byID[id] = append(byID[id], n)
	}
	if len(byID[""]) > 0 {
		return nil, fmt.Errorf("container %s has no %s label: %w", byID[""][0].Name, nodespec.LabelCreation, &ExistsError{Name: name, Why: "exists or was not fully deleted"})
	}
	delete(byID, "") // an empty selector value would match everything
	return byID, nil
}

// CreateState is the progress of a cluster's creation.
type CreateState int

// Values of CreateState.
const (
	CreateNone      CreateState = iota // no machines exist
	CreateDone                         // creation succeeded
	CreateRuns                         // the creating process may still be running
	CreateAbandoned                    // the creating process exited before the cluster was ready
)

// StateOf returns the creation state of a cluster's machines. If creation is still in progress, it
// also returns the creating process.
func StateOf(ctx context.Context, p provider.Provider, nodes []cluster.Node) (CreateState, *clusterlock.Holder, error) {
	if len(nodes) == 0 {
		return CreateNone, nil, nil
	}
	made, err := IsMade(ctx, p, nodes)
	if err != nil {
		return CreateNone, nil, err
	}
	if made {
		return CreateDone, nil, nil
	}
	i := slices.IndexFunc(nodes, cluster.Node.IsLoadBalancer) // its lease shows if "kluster create" is alive
	if i < 0 {
		i = slices.IndexFunc(nodes, cluster.Node.IsMachine)
	}
	if i < 0 {
		return CreateAbandoned, nil, nil
	}
	by, err := clusterlock.HolderOf(ctx, nodes[i])
	if by == nil {
		return CreateAbandoned, nil, err
	}
	return CreateRuns, by, nil
}

// IsMade reports whether cluster creation completed. The last step of creation writes a marker file
// on the control planes, and IsMade checks for that file.
func IsMade(ctx context.Context, p provider.Provider, nodes []cluster.Node) (bool, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, cluster.InspectTimeout, fmt.Errorf("the container engine did not respond within %v", cluster.InspectTimeout))
	defer cancel()
	for _, n := range xslices.Filter(nodes, cluster.Node.IsControlPlane) {
		if err := p.Stat(ctx, n.ID, nodespec.ReadyFile); !errors.Is(err, provider.ErrNotFound) {
			return err == nil, err
		}
	}
	return false, nil
}
