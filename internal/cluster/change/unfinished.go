package change

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cri"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/internal/steps"
	"github.com/kluster-project/kluster/provider"
)

// changingFile holds the name of the work that has stopped a node's kubelet, or is empty. It is in
// the node because the API may be down with that kubelet's static pods.
const changingFile = "/etc/kluster/changing"

func markChanging(ctx context.Context, m *cluster.Manager, n provider.Node, work string) error {
	return m.PutFiles(ctx, n, nodespec.File{Path: changingFile, Mode: 0o644, Data: []byte(work)})
}

// unfinished returns the name of the work that left a node half changed, or "". The caller holds the lock.
func (m *Manager) unfinished(ctx context.Context, n provider.Node) (string, error) {
	if cluster.IsLoadBalancer(n) {
		return "", nil
	}
	if n.Labels[addedLabel] != "" {
		if err := m.Provider.Stat(ctx, n.ID, nodespec.JoinedFile); errors.Is(err, provider.ErrNotFound) {
			return cluster.AddWork.Name, nil
		}
	}
	work, err := m.ReadFile(ctx, n.ID, changingFile)
	if errors.Is(err, provider.ErrNotFound) {
		return "", nil
	}
	return string(work), err
}

// finishSwaps brings running nodes whose swap was killed back into service, with the runtime that
// they have on record.
func (m *Manager) finishSwaps(ctx context.Context, name string, machines []provider.Node) error {
	for _, n := range machines {
		if n.State != provider.StateRunning {
			continue
		}
		if work, err := m.unfinished(ctx, n); work != cluster.SwapWork.Name || err != nil {
			continue // the command that follows reports a node that cannot be read
		}
		step := m.Reporter.Step("recovering "+n.Name+" from a killed runtime swap", 0)
		err := m.finishSwap(ctx, name, n, machines, step)
		if step.End(err); err != nil {
			return fmt.Errorf("recovering %s from a killed runtime swap: %w", n.Name, err)
		}
	}
	return nil
}

func (m *Manager) finishSwap(ctx context.Context, name string, n provider.Node, machines []provider.Node, step status.Step) error {
	ctx, cancel := context.WithTimeoutCause(ctx, swapBackTime, cluster.LateChange(swapBackTime))
	defer cancel()
	swaps, err := m.swaps(ctx, SwapOptions{Cluster: name}, cri.Runtime{}, []provider.Node{n}, machines)
	if err != nil {
		return err
	}
	s := swaps[0]
	if s.isRepaired(ctx) {
		return s.release(ctx)
	}
	s.to, s.started = s.from, time.Now()
	if err := s.Do(ctx, restoreCommand...); err != nil {
		return err
	}
	plan := swapPlan()
	rest := plan[slices.IndexFunc(plan, func(p steps.Step[*swap]) bool { return p.Name == "readiness" }):]
	return steps.Run(ctx, s, step, steps.Back{}, rest)
}

// isRepaired reports whether the user has put the node back into service. Its pods must not be restarted then.
func (s *swap) isRepaired(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTime) // the API may be down with this node
	defer cancel()
	n, err := s.Object(ctx)
	return err == nil && !n.Spec.Unschedulable
}
