package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/fault"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// A fault that no node can undo is recorded as a node that is never started, so that
// any later kluster can undo it.

// FaultLabel holds a fault's ID, and FaultSpecLabel a GuardedFault as JSON.
const (
	FaultLabel     = "io.kluster.fault"
	FaultSpecLabel = "io.kluster.fault.spec"
)

// RecordName is the name of the node that is the record of a fault.
func RecordName(cluster, id string) string { return cluster + "-fault-" + id }

// GuardedFault is a fault with a guard, as its record has it.
type GuardedFault struct {
	fault.Active
	// Targets are the IDs of the nodes that are hit: another cluster of the same name
	// is none of its business.
	Targets []string `json:"targets"`
	// Image is that of a node, of which the record is made, and Creation the cluster's.
	Image    string `json:"image"`
	Creation string `json:"creation"`

	record provider.Node // known once it exists
}

// Later reports whether the record of another fault was made before: the IDs decide where both were at once.
func (g GuardedFault) Later(other GuardedFault) bool {
	return cmp.Or(g.record.Created.Compare(other.record.Created), cmp.Compare(g.ID, other.ID)) > 0
}

// RecordFault writes down that this process guards a fault.
func (m *Manager) RecordFault(ctx context.Context, g GuardedFault) error {
	labels, err := HolderLabels()
	if err != nil {
		return err
	}
	name := RecordName(g.Cluster, g.ID)
	maps.Copy(labels, map[string]string{
		nodespec.LabelCluster: g.Cluster, nodespec.LabelCreation: g.Creation,
		nodespec.LabelRole: string(nodespec.RoleFault), nodespec.LabelNode: name,
		FaultLabel: g.ID, FaultSpecLabel: string(encode.JSON(g)),
	})
	_, err = m.Provider.CreateNode(ctx, provider.NodeSpec{Name: name, Image: g.Image, NoNetwork: true, Labels: labels})
	if err != nil {
		return fmt.Errorf("recording the fault: %w", err)
	}
	return nil
}

// ForgetFault removes the record of a fault.
func (m *Manager) ForgetFault(ctx context.Context, cluster, id string) error {
	return m.Provider.Remove(ctx, provider.Selector{nodespec.LabelCluster: cluster, FaultLabel: id})
}

// Guarded are the faults of a cluster that have a guard, or had. A record that cannot be
// read is no reason to leave the others; UndoOverdue tells of it.
func (m *Manager) Guarded(ctx context.Context, cluster string) ([]GuardedFault, error) {
	all, _, err := m.recorded(ctx, cluster)
	return all, err
}

// recorded are the faults of a cluster, of all when cluster is "", and what is wrong with
// records that cannot be read. It is one look at the engine.
func (m *Manager) recorded(ctx context.Context, cluster string) (all []GuardedFault, bad []error, err error) {
	records, err := m.Provider.Nodes(ctx, provider.Selector{
		nodespec.LabelRole: string(nodespec.RoleFault), nodespec.LabelCluster: cluster,
	})
	for _, n := range records {
		if g, err := guardedOf(n); err != nil {
			bad = append(bad, err)
		} else {
			all = append(all, g)
		}
	}
	return all, bad, err
}

// guardedOf reads a record.
func guardedOf(n provider.Node) (g GuardedFault, err error) {
	if err := json.Unmarshal([]byte(n.Labels[FaultSpecLabel]), &g); err != nil {
		return g, fmt.Errorf("reading label %s of %s: %w", FaultSpecLabel, n.Name, err)
	}
	// The labels decide what is touched, whatever the text says.
	g.ID, g.Cluster, g.record = n.Labels[FaultLabel], n.Labels[nodespec.LabelCluster], n
	return g, nil
}

// overdueAfter is how much later than it should a guard may undo its fault before
// others do.
const overdueAfter = 5 * time.Second

// overdue reports whether a fault's guard is late or dead.
func (m *Manager) overdue(ctx context.Context, g GuardedFault) bool {
	if time.Now().After(g.Until.Add(overdueAfter)) {
		return true
	}
	guard, err := m.HolderOf(ctx, g.record)
	return err == nil && guard == nil
}

// UndoOverdue undoes the faults whose guard has died or is late, of all clusters: one
// that cannot be undone keeps no other. When there is none it costs one look.
func (m *Manager) UndoOverdue(ctx context.Context) error {
	all, bad, err := m.recorded(ctx, "")
	for _, err := range bad {
		m.Reporter.Note("leaving a fault as it is: %v", err)
	}
	if err != nil || len(all) == 0 {
		return err
	}
	var errs []error
	for _, g := range all {
		if !m.overdue(ctx, g) {
			continue
		}
		m.Reporter.Note("undoing fault %s of cluster %s, which nobody guards any more", g, g.Cluster)
		if err := m.UndoFault(ctx, g); err != nil {
			errs = append(errs, fmt.Errorf("undoing fault %s: %w", g, err))
		}
	}
	return errors.Join(errs...)
}

// UndoGuarded undoes a fault by its ID; its guard notices that the record has gone.
func (m *Manager) UndoGuarded(ctx context.Context, cluster, id string) error {
	all, err := m.Guarded(ctx, cluster)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(g GuardedFault) bool { return g.ID == id })
	if i < 0 {
		return nil
	}
	return m.UndoFault(ctx, all[i])
}

// remedy is how a fault hits a node from outside, the state that it leaves it in, and its undo.
type remedy struct {
	// Forbids says why a node cannot be hit, nil if it can.
	Forbids func(p provider.Provider, n provider.Node) error
	Hit     func(ctx context.Context, p provider.Provider, id string) error
	left    provider.State
	undo    func(ctx context.Context, p provider.Provider, id string) error
}

// Remedies are those of the faults that have a guard.
var Remedies = map[fault.Kind]remedy{
	fault.Kill:  {Unstoppable, kill, provider.StateStopped, start},
	fault.Pause: {Unpausable, pause, provider.StatePaused, unpause},
}

func kill(ctx context.Context, p provider.Provider, id string) error {
	return p.Abilities().Stopper.KillNode(ctx, id, "KILL")
}

func start(ctx context.Context, p provider.Provider, id string) error { return p.StartNode(ctx, id) }

func pause(ctx context.Context, p provider.Provider, id string) error {
	return p.Abilities().Pauser.PauseNode(ctx, id)
}

func unpause(ctx context.Context, p provider.Provider, id string) error {
	return p.Abilities().Pauser.UnpauseNode(ctx, id)
}

// UndoFault undoes a fault and then removes its record. Nodes that have gone, or that
// somebody has started, stopped or unpaused since, are left as they are.
func (m *Manager) UndoFault(ctx context.Context, g GuardedFault) error {
	remedy, ok := Remedies[g.Kind]
	if !ok {
		return fmt.Errorf("this kluster does not know faults of kind %q", g.Kind)
	}
	nodes, err := m.Machines(ctx, g.Cluster)
	if err != nil {
		return err
	}
	var errs []error
	for _, n := range nodes {
		if !slices.Contains(g.Targets, n.ID) || n.State != remedy.left {
			continue
		}
		if err := remedy.undo(ctx, m.Provider, n.ID); !errors.Is(err, provider.ErrNotFound) {
			errs = append(errs, err)
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return m.ForgetFault(ctx, g.Cluster, g.ID)
}
