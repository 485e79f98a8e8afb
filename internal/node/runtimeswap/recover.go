package runtimeswap

import (
	"context"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/cri"
	"github.com/kluster-project/kluster/provider"
)

// Recover puts running nodes back into service if kluster was killed while swapping their container
// runtime. Each node gets the runtime that is saved in its configuration.
func Recover(ctx context.Context, env *cluster.Env, name string, machines []provider.Node) error {
	for _, n := range machines {
		if n.State != provider.StateRunning {
			continue
		}
		if work, err := clusterlock.Unfinished(ctx, env.Provider, n); work != clusterlock.SwapWork.Name || err != nil {
			continue // the calling command reports unreadable nodes
		}
		step := env.Reporter.Step("Recovering "+n.Name+" from a killed runtime swap", 0)
		err := finishSwap(ctx, env, name, n, machines, step)
		if step.End(err); err != nil {
			return fmt.Errorf("recovering node %s from an interrupted runtime swap: %w", n.Name, err)
		}
	}
	return nil
}

func finishSwap(ctx context.Context, env *cluster.Env, name string, n provider.Node, machines []provider.Node, step status.Step) error {
	ctx, cancel := context.WithTimeoutCause(ctx, rollbackTimeout, cluster.ChangeTimeoutError(rollbackTimeout))
	defer cancel()
	swaps, err := planSwaps(ctx, env, Options{Cluster: name}, cri.Runtime{}, []provider.Node{n}, machines)
	if err != nil {
		return err
	}
	s := swaps[0]
	if s.isRepaired(ctx) {
		return s.release(ctx)
	}
	s.to, s.started = s.from, time.Now()
	s.freeSockets(ctx)
	if err := s.node.Do(ctx, restoreCommand...); err != nil {
		return err
	}
	if err := s.waitNew(ctx, step); err != nil {
		return err
	}
	return steps.InOrder(ctx, s.label, s.release)
}

// isRepaired reports whether the user has already repaired the node after an interrupted swap,
// judging by whether it is uncordoned. If so, its pods must not be restarted.
func (s *swap) isRepaired(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, apicall.RequestTimeout) // the API may be down along with this node
	defer cancel()
	n, err := s.node.Object(ctx)
	return err == nil && !n.Spec.Unschedulable
}
