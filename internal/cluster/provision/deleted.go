package provision

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// IsDeleted reports whether the cluster has been deleted. A cluster counts as deleted when its load
// balancer is gone, because the load balancer reserves the cluster's name. symptom is the error
// that raises the question, if there is one.
func (b *Batch) IsDeleted(ctx context.Context, symptom error) bool {
	if _, made := b.Nodes[b.Balancer()]; !made {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.InspectTimeout)
	defer cancel()
	var last []cluster.Node
	for changed := time.Now(); ; {
		nodes, err := b.Select(ctx, provider.Selector{nodespec.LabelCreation: b.ID})
		if err != nil {
			return false
		}
		if !slices.ContainsFunc(nodes, cluster.Node.IsLoadBalancer) {
			return true
		}
		if slices.ContainsFunc(nodes, isRemoving) || !slices.EqualFunc(nodes, last, sameState) {
			last, changed = nodes, time.Now()
		}
		// If nodes are disappearing, "kluster delete" may be running and has not reached the load
		// balancer yet, so keep polling.
		disappearing := b.anyRemoved(nodes) || wasKilled(symptom)
		if !disappearing || time.Since(changed) >= removalSettleTime || !wait.For(ctx, removalPoll) {
			return false
		}
	}
}

const (
	// removalSettleTime is how long IsDeleted keeps polling after the machines last changed.
	removalSettleTime = 2 * time.Second
	// removalPoll is the poll interval while machines are being removed.
	removalPoll = 250 * time.Millisecond
)

// wasKilled reports whether a command in a node got SIGKILL. That is the first sign of a removal:
// Docker lists the node as running until all of its processes are gone.
func wasKilled(err error) bool {
	exit, ok := errors.AsType[*provider.ExecError](err)
	return ok && exit.Code == 137
}

func sameState(a, b cluster.Node) bool {
	return a.ID == b.ID && a.State == b.State
}

func isRemoving(n cluster.Node) bool { return n.Removing }

// anyRemoved reports whether any of the batch's machines is missing from the given list or is being
// removed.
func (b *Batch) anyRemoved(now []cluster.Node) bool {
	for _, n := range b.Nodes {
		if !slices.ContainsFunc(now, func(other cluster.Node) bool { return other.ID == n.ID }) {
			return true
		}
	}
	return slices.ContainsFunc(now, isRemoving)
}
