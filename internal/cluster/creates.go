package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/wait"
	"github.com/kluster-project/kluster/provider"
)

// PortError is what it means that this program cannot listen at a wanted address.
func PortError(what string, err error) error {
	switch {
	case errors.Is(err, syscall.EACCES): // the engine may do what this user may not
		return nil
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%s: %w: %w", what, provider.ErrPortTaken, err)
	default: // such as an address that is not this host's
		return &InputError{Err: fmt.Errorf("%s: %w", what, err)}
	}
}

// ExistsError is a create of a name that is in use.
type ExistsError struct {
	Name, Why string
	// By is the process that is creating the cluster, if one is.
	By *Holder
}

func (e *ExistsError) Error() string { return fmt.Sprintf("cluster %q %s", e.Name, e.Why) }

// Hint implements the convention of package failure.
func (e *ExistsError) Hint() string {
	if e.By != nil {
		return "choose another --name, or " + e.By.Wait()
	}
	return fmt.Sprintf("use it as it is, choose another --name, or remove it with: kluster delete %s", e.Name)
}

// ExitCode implements the convention of package failure.
func (e *ExistsError) ExitCode() int {
	if e.By != nil {
		return failure.CodeHost
	}
	return failure.CodeFailed
}

// LostName returns the error of a create that found the name of its first container taken. It names
// the winner of a race.
func (m *Manager) LostName(ctx context.Context, name string, taken error) error {
	for began := time.Now(); time.Since(began) < raceTime && wait.For(ctx, racePoll); {
		if _, err := m.DeadCreations(ctx, name); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w: %w", &ExistsError{Name: name, Why: "needs a container name that is in use"}, taken)
}

// DeadCreations are the IDs of creates of that name that died. It fails if a cluster of
// the name lives or is being made.
func (m *Manager) DeadCreations(ctx context.Context, name string) ([]string, error) {
	creations, err := m.creations(ctx, name)
	if err != nil {
		return nil, err
	}
	var dead []string
	for id, nodes := range creations {
		state, by, err := m.StateOf(ctx, nodes)
		if err != nil {
			return nil, err
		}
		switch state {
		case CreateDone:
			return nil, &ExistsError{Name: name, Why: "exists"}
		case CreateRuns:
			return nil, &ExistsError{Name: name, Why: "is being created by " + by.String(), By: by}
		default:
			dead = append(dead, id)
		}
	}
	return dead, nil
}

// ClearName removes what creates that died have left of that name; see DeadCreations. Each
// create's objects are judged and removed by its own ID: another that begins in the
// meantime is not touched.
func (m *Manager) ClearName(ctx context.Context, name string) error {
	dead, err := m.DeadCreations(ctx, name)
	if err != nil {
		return err
	}
	for _, id := range dead {
		m.Reporter.Note("removing what an interrupted create of %q left", name)
		sel := provider.Selector{nodespec.LabelCluster: name, nodespec.LabelCreation: id}
		if err := m.Provider.Remove(ctx, sel); err != nil {
			return err
		}
	}
	return nil
}

// creations are the nodes of a cluster by the create that made them. A create
// of which only a network is left has none.
func (m *Manager) creations(ctx context.Context, name string) (map[string][]provider.Node, error) {
	sel := provider.Selector{nodespec.LabelCluster: name}
	// Networks first: a create makes its network after the machine that holds the name,
	// so that one that begins now is not taken for one of which only a network is left.
	nets, err := m.Provider.Networks(ctx, sel)
	if err != nil {
		return nil, err
	}
	nodes, err := m.Provider.Nodes(ctx, sel)
	if err != nil {
		return nil, err
	}
	byID := map[string][]provider.Node{}
	for _, n := range nets {
		byID[n.Labels[nodespec.LabelCreation]] = nil
	}
	for _, n := range nodes {
		id := n.Labels[nodespec.LabelCreation]
		byID[id] = append(byID[id], n)
	}
	if len(byID[""]) > 0 {
		return nil, fmt.Errorf("%s carries no label %s: %w", byID[""][0].Name, nodespec.LabelCreation, &ExistsError{Name: name, Why: "exists, or what is left of it"})
	}
	delete(byID, "") // a selector would take it for any
	return byID, nil
}

// CreateState says how far a cluster's create has come.
type CreateState int

// All states of a create.
const (
	CreateNone      CreateState = iota // there are no nodes
	CreateDone                         // the create ended well
	CreateRuns                         // its process may still run
	CreateAbandoned                    // its process ended before the cluster was ready
)

// StateOf reports how far the create of some machines got, and who is running it.
func (m *Manager) StateOf(ctx context.Context, nodes []provider.Node) (CreateState, *Holder, error) {
	if len(nodes) == 0 {
		return CreateNone, nil, nil
	}
	made, err := m.IsMade(ctx, nodes)
	if err != nil {
		return CreateNone, nil, err
	}
	if made {
		return CreateDone, nil, nil
	}
	i := slices.IndexFunc(nodes, IsLoadBalancer) // it has the lease
	if i < 0 {
		i = slices.IndexFunc(nodes, isMachine)
	}
	if i < 0 {
		return CreateAbandoned, nil, nil
	}
	by, err := m.HolderOf(ctx, nodes[i])
	if by == nil {
		return CreateAbandoned, nil, err
	}
	return CreateRuns, by, nil
}

// IsMade looks for the mark that a create leaves last, on any control plane.
func (m *Manager) IsMade(ctx context.Context, nodes []provider.Node) (bool, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, LookTime, fmt.Errorf("the engine did not answer within %v", LookTime))
	defer cancel()
	for _, n := range nodes {
		if n.Labels[nodespec.LabelRole] != string(nodespec.RoleControlPlane) {
			continue
		}
		if err := m.Provider.Stat(ctx, n.ID, nodespec.ReadyFile); !errors.Is(err, provider.ErrNotFound) {
			return err == nil, err
		}
	}
	return false, nil
}

// LabelsOfCreate are those of the create that made a machine. What is made later gets them, too: what
// removes one removes all.
func LabelsOfCreate(n provider.Node) map[string]string {
	labels := map[string]string{}
	for _, name := range []string{nodespec.LabelCluster, nodespec.LabelCreation, nodespec.LabelCreator} {
		labels[name] = n.Labels[name]
	}
	return labels
}
