// Package faultrecord stores the faults that are undone from outside a node.
package faultrecord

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
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Some faults must be undone from outside the node. A background process (the guard) normally
// undoes them. In case the guard dies, each such fault is also recorded in the labels of a
// container that never starts. Any later kluster process can then undo the fault.

// Labels of a fault record. FaultLabel holds the fault's ID, and FaultSpecLabel holds the
// GuardedFault as JSON.
const (
	Label     = "io.kluster.fault"
	SpecLabel = "io.kluster.fault.spec"
)

// Name returns the name of the container that records a fault.
func Name(cluster, id string) string { return cluster + "-fault-" + id }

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

	record cluster.Node // the container that this fault was read from, if any
}

// Later reports whether g was recorded after other. Ties are broken by ID.
func (g GuardedFault) Later(other GuardedFault) bool {
	return cmp.Or(g.record.Created.Compare(other.record.Created), cmp.Compare(g.ID, other.ID)) > 0
}

// Save stores a fault in the labels of a new container that is never started. The labels
// name this process as responsible for undoing the fault.
func Save(ctx context.Context, env *cluster.Env, g GuardedFault) error {
	labels, err := clusterlock.HolderLabels()
	if err != nil {
		return err
	}
	name := Name(g.Cluster, g.ID)
	maps.Copy(labels, map[string]string{
		nodespec.LabelCluster: g.Cluster, nodespec.LabelCreation: g.Creation,
		nodespec.LabelRole: string(nodespec.RoleFault), nodespec.LabelNode: name,
		Label: g.ID, SpecLabel: string(encode.JSON(g)),
	})
	_, err = env.CreateNode(ctx, provider.NodeSpec{Name: name, Image: g.Image, NoNetwork: true, Labels: labels})
	if err != nil {
		return fmt.Errorf("recording the fault: %w", err)
	}
	return nil
}

// Forget removes the record of a fault.
func Forget(ctx context.Context, p provider.Provider, cluster, id string) error {
	return p.Remove(ctx, provider.Selector{nodespec.LabelCluster: cluster, Label: id})
}

// Guarded returns the recorded faults of a cluster, even if the process that should undo them has
// died. It skips unreadable records silently, because UndoOverdue reports them.
func Guarded(ctx context.Context, env *cluster.Env, cluster string) ([]GuardedFault, error) {
	all, _, err := recorded(ctx, env, cluster)
	return all, err
}

// recorded returns the recorded faults of the named cluster, or of all clusters if the name is
// empty. It also returns an error for each unreadable record. It makes a single provider call.
func recorded(ctx context.Context, env *cluster.Env, cluster string) (all []GuardedFault, bad []error, err error) {
	records, err := env.Select(ctx, provider.Selector{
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
func guardedOf(n cluster.Node) (g GuardedFault, err error) {
	if err := json.Unmarshal([]byte(n.Labels[SpecLabel]), &g); err != nil {
		return g, fmt.Errorf("reading label %s of %s: %w", SpecLabel, n.Name, err)
	}
	// Take the ID and cluster from their own labels, not the JSON, because lookups use those labels.
	g.ID, g.Cluster, g.record = n.Labels[Label], n.Labels[nodespec.LabelCluster], n
	return g, nil
}

// overdueAfter is a grace period after a fault expires. During this period, only the fault's
// background process undoes the fault. Afterwards, any kluster process may undo it.
const overdueAfter = 5 * time.Second

// overdue reports whether the process that should undo a fault is late or has died.
func overdue(ctx context.Context, g GuardedFault) bool {
	if time.Now().After(g.Until.Add(overdueAfter)) {
		return true
	}
	guard, err := clusterlock.HolderOf(ctx, g.record)
	return err == nil && guard == nil
}

// UndoOverdue undoes faults that have expired or lost their background process, in all clusters. It
// continues after errors. If no faults are recorded, it makes a single provider call.
func UndoOverdue(ctx context.Context, env *cluster.Env) error {
	all, bad, err := recorded(ctx, env, "")
	for _, err := range bad {
		env.Reporter.Note("skipping an unreadable fault record: %v", err)
	}
	if err != nil || len(all) == 0 {
		return err
	}
	var errs []error
	for _, g := range all {
		if !overdue(ctx, g) {
			continue
		}
		env.Reporter.Note("undoing fault %s in cluster %s: the background process that should undo it has died or is late", g, g.Cluster)
		if err := Undo(ctx, env, g); err != nil {
			errs = append(errs, fmt.Errorf("undoing fault %s: %w", g, err))
		}
	}
	return errors.Join(errs...)
}

// UndoGuarded undoes the fault with the given ID. It does not signal the fault's background
// process, because that process notices by itself that the record is gone.
func UndoGuarded(ctx context.Context, env *cluster.Env, cluster, id string) error {
	all, err := Guarded(ctx, env, cluster)
	if err != nil {
		return err
	}
	if g, ok := xslices.Find(all, func(g GuardedFault) bool { return g.ID == id }); ok {
		return Undo(ctx, env, g)
	}
	return nil
}

// remedy describes how to inject and undo a fault from outside a node, such as by killing and
// restarting its container.
type remedy struct {
	// Forbids returns an error if the fault cannot be injected into the node.
	Forbids func(cluster.Node) error
	Hit     func(ctx context.Context, p provider.Provider, id string) error
	left    provider.State
	undo    func(ctx context.Context, p provider.Provider, id string) error
}

// Remedies maps each kind of fault that is injected from outside a node to its implementation.
var Remedies = map[faultspec.Kind]remedy{
	faultspec.Kill:  {cluster.Node.Unstoppable, kill, provider.StateStopped, start},
	faultspec.Pause: {cluster.Node.Unpausable, pause, provider.StatePaused, unpause},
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

// Undo undoes a fault and removes its record. It skips nodes that were removed, started,
// stopped or unpaused after the fault was injected.
func Undo(ctx context.Context, env *cluster.Env, g GuardedFault) error {
	remedy, ok := Remedies[g.Kind]
	if !ok {
		return fmt.Errorf("this version of kluster does not support fault kind %q", g.Kind)
	}
	nodes, err := cluster.Machines(ctx, env, g.Cluster)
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
	return Forget(ctx, env.Provider, g.Cluster, g.ID)
}
