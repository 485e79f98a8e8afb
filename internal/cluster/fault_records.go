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

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/fault/faultspec"
	"github.com/kluster-project/kluster/provider"
)

// Some faults must be undone from outside the node. A background process (the guard) normally
// undoes them. In case the guard dies, each such fault is also recorded in the labels of a
// container that never starts. Any later kluster process can then undo the fault.

// Labels of a fault record. FaultLabel holds the fault's ID, and FaultSpecLabel holds the
// GuardedFault as JSON.
const (
	FaultLabel     = "io.kluster.fault"
	FaultSpecLabel = "io.kluster.fault.spec"
)

// RecordName returns the name of the container that records a fault.
func RecordName(cluster, id string) string { return cluster + "-fault-" + id }

// GuardedFault is a fault, such as a killed node, that a background kluster process will undo. It
// is stored as JSON in a container label.
type GuardedFault struct {
	faultspec.Active
	// Targets are the IDs of the affected nodes. Names are not used, because they could match the
	// nodes of a later cluster with the same name.
	Targets []string `json:"targets"`
	// Image is the image of the container that stores this fault in its labels.
	// Creation is the unique ID that the cluster got when it was created.
	Image    string `json:"image"`
	Creation string `json:"creation"`

	record provider.Node // the container that this fault was read from, if any
}

// Later reports whether g was recorded after other. Ties are broken by ID.
func (g GuardedFault) Later(other GuardedFault) bool {
	return cmp.Or(g.record.Created.Compare(other.record.Created), cmp.Compare(g.ID, other.ID)) > 0
}

// RecordFault stores a fault in the labels of a new container that is never started. The labels
// name this process as responsible for undoing the fault.
func (env *Env) RecordFault(ctx context.Context, g GuardedFault) error {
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
	_, err = env.Provider.CreateNode(ctx, provider.NodeSpec{Name: name, Image: g.Image, NoNetwork: true, Labels: labels})
	if err != nil {
		return fmt.Errorf("recording the fault: %w", err)
	}
	return nil
}

// ForgetFault removes the record of a fault.
func (env *Env) ForgetFault(ctx context.Context, cluster, id string) error {
	return env.Provider.Remove(ctx, provider.Selector{nodespec.LabelCluster: cluster, FaultLabel: id})
}

// Guarded returns the recorded faults of a cluster, even if the process that should undo them has
// died. It skips unreadable records silently, because UndoOverdue reports them.
func (env *Env) Guarded(ctx context.Context, cluster string) ([]GuardedFault, error) {
	all, _, err := env.recorded(ctx, cluster)
	return all, err
}

// recorded returns the recorded faults of the named cluster, or of all clusters if the name is
// empty. It also returns an error for each unreadable record. It makes a single provider call.
func (env *Env) recorded(ctx context.Context, cluster string) (all []GuardedFault, bad []error, err error) {
	records, err := env.Provider.Nodes(ctx, provider.Selector{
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

// guardedOf decodes a fault record.
func guardedOf(n provider.Node) (g GuardedFault, err error) {
	if err := json.Unmarshal([]byte(n.Labels[FaultSpecLabel]), &g); err != nil {
		return g, fmt.Errorf("reading label %s of %s: %w", FaultSpecLabel, n.Name, err)
	}
	// Take the ID and cluster from their own labels, not the JSON, because lookups use those labels.
	g.ID, g.Cluster, g.record = n.Labels[FaultLabel], n.Labels[nodespec.LabelCluster], n
	return g, nil
}

// overdueAfter is a grace period after a fault expires. During this period, only the fault's
// background process undoes the fault. Afterwards, any kluster process may undo it.
const overdueAfter = 5 * time.Second

// overdue reports whether the process that should undo a fault is late or has died.
func (env *Env) overdue(ctx context.Context, g GuardedFault) bool {
	if time.Now().After(g.Until.Add(overdueAfter)) {
		return true
	}
	guard, err := env.HolderOf(ctx, g.record)
	return err == nil && guard == nil
}

// UndoOverdue undoes faults that have expired or lost their background process, in all clusters. It
// continues after errors. If no faults are recorded, it makes a single provider call.
func (env *Env) UndoOverdue(ctx context.Context) error {
	all, bad, err := env.recorded(ctx, "")
	for _, err := range bad {
		env.Reporter.Note("skipping an unreadable fault record: %v", err)
	}
	if err != nil || len(all) == 0 {
		return err
	}
	var errs []error
	for _, g := range all {
		if !env.overdue(ctx, g) {
			continue
		}
		env.Reporter.Note("undoing fault %s in cluster %s: the background process that should undo it has died or is late", g, g.Cluster)
		if err := env.UndoFault(ctx, g); err != nil {
			errs = append(errs, fmt.Errorf("undoing fault %s: %w", g, err))
		}
	}
	return errors.Join(errs...)
}

// UndoGuarded undoes the fault with the given ID. It does not signal the fault's background
// process, because that process notices by itself that the record is gone.
func (env *Env) UndoGuarded(ctx context.Context, cluster, id string) error {
	all, err := env.Guarded(ctx, cluster)
	if err != nil {
		return err
	}
	if g, ok := xslices.Find(all, func(g GuardedFault) bool { return g.ID == id }); ok {
		return env.UndoFault(ctx, g)
	}
	return nil
}

// remedy describes how to inject and undo a fault from outside a node, such as by killing and
// restarting its container.
type remedy struct {
	// Forbids returns an error if the fault cannot be injected into the node.
	Forbids func(p provider.Provider, n provider.Node) error
	Hit     func(ctx context.Context, p provider.Provider, id string) error
	left    provider.State
	undo    func(ctx context.Context, p provider.Provider, id string) error
}

// Remedies maps each kind of fault that is injected from outside a node to its implementation.
var Remedies = map[faultspec.Kind]remedy{
	faultspec.Kill:  {Unstoppable, kill, provider.StateStopped, start},
	faultspec.Pause: {Unpausable, pause, provider.StatePaused, unpause},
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

// UndoFault undoes a fault and removes its record. It skips nodes that were removed, started,
// stopped or unpaused after the fault was injected.
func (env *Env) UndoFault(ctx context.Context, g GuardedFault) error {
	remedy, ok := Remedies[g.Kind]
	if !ok {
		return fmt.Errorf("this version of kluster does not support fault kind %q", g.Kind)
	}
	nodes, err := env.Machines(ctx, g.Cluster)
	if err != nil {
		return err
	}
	var errs []error
	for _, n := range nodes {
		if !slices.Contains(g.Targets, n.ID) || n.State != remedy.left {
			continue
		}
		if err := remedy.undo(ctx, env.Provider, n.ID); !errors.Is(err, provider.ErrNotFound) {
			errs = append(errs, err)
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return env.ForgetFault(ctx, g.Cluster, g.ID)
}
