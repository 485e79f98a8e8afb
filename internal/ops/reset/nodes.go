package reset

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func (t *target) onNode(ctx context.Context, n apiservers.Member, step agentapi.Step) error {
	return agentclient.Do(ctx, n.Node, step)
}

// onNodes is like callNodes, for requests that have no result.
func (t *target) onNodes(ctx context.Context, requestFor func(apiservers.Member) agentapi.Request) error {
	_, err := t.callNodes(ctx, requestFor)
	return err
}

// callNodes sends a request to each node for which requestFor returns one, and returns their replies.
func (t *target) callNodes(ctx context.Context, requestFor func(apiservers.Member) agentapi.Request) ([]agentapi.Reply, error) {
	requests := map[string]agentapi.Request{}
	for _, n := range t.nodes { // in turn, because objects are decoded on first use
		requests[n.Name] = requestFor(n)
	}
	var replies []agentapi.Reply
	var mu sync.Mutex
	err := xslices.Parallel(ctx, t.nodes, func(ctx context.Context, n apiservers.Member) error {
		if requests[n.Name] == nil {
			return nil
		}
		reply, err := agentclient.Call(ctx, n.Node, requests[n.Name]...)
		mu.Lock()
		defer mu.Unlock()
		replies = append(replies, reply)
		return err
	})
	return replies, err
}

// observation is the state of a cluster at one moment.
type observation struct {
	at    time.Time
	live  state // nil if etcd is unreadable
	nodes map[string]nodeState
	// todo names the volumes that an interrupted reset had yet to restore.
	todo []string
	// broken says why the control plane does not work, or is empty if it does.
	broken string
	// hasFingerprints is true if the volumes were measured.
	hasFingerprints bool
}

// nodeState is what a node reports about itself.
type nodeState struct {
	agentapi.Node
	config agentapi.Config
	// listed has all volumes, and volumes the directories of those that are not emptyDir volumes.
	listed  []agentapi.Volume
	volumes []string
}

// down is like broken, but includes the nodes' units.
func (o *observation) down() string {
	for name, n := range o.nodes {
		if len(n.StoppedUnits) > 0 {
			return n.StoppedUnits[0] + " on " + name + " is not running"
		}
	}
	return o.broken
}

// view selects what a look does besides the usual.
type view struct {
	agentapi.Inspect
	measureVolumes, clearHistory bool
	saveConfigAs                 string
}

func (v view) request(withObjects bool) agentapi.Request {
	var request agentapi.Request
	if v.saveConfigAs != "" {
		request = append(request, agentapi.StepSaveConfig.With(v.saveConfigAs))
	}
	v.Objects = withObjects
	volumes := agentapi.ListVolumes{Roots: localvolume.Roots(), Measure: v.measureVolumes}
	request = append(request, agentapi.StepInspect.With(v.Inspect), agentapi.StepConfig, agentapi.StepVolumes.With(volumes))
	if v.clearHistory {
		request = append(request, agentapi.StepClearHistory)
	}
	return request
}

// look observes the cluster, with one request to each node.
func (t *target) look(ctx context.Context, v view) (*observation, error) {
	seen := &observation{at: time.Now(), nodes: map[string]nodeState{}, hasFingerprints: v.measureVolumes}
	var mu sync.Mutex
	err := xslices.Parallel(ctx, t.nodes, func(ctx context.Context, n apiservers.Member) error {
		reply, err := agentclient.Call(ctx, n.Node, v.request(n.ID == t.nodes[0].ID)...)
		mu.Lock()
		defer mu.Unlock()
		seen.nodes[n.Name] = nodeState{reply.Node, reply.Config, reply.Volumes, localvolume.Dirs(reply.Volumes)}
		if reply.Node.Down != "" {
			seen.broken = reply.Node.Down + " on " + n.Name + " is not ready"
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	first := seen.nodes[t.nodes[0].Name]
	seen.live, seen.todo = liveState(first.Objects), first.Todo
	if seen.live == nil {
		seen.broken = "etcd does not respond"
	}
	return seen, context.Cause(ctx)
}

// liveState returns nil if there are no entries, which must not look as if all objects were deleted.
func liveState(entries []agentapi.KeyValue) state {
	if len(entries) == 0 {
		return nil
	}
	live := state{}
	for _, kv := range entries {
		live.add(kv.Key, kv.Value)
	}
	return live
}

// lookAtObjects is like look, but fails if etcd is unreadable.
func (t *target) lookAtObjects(ctx context.Context, v view) (*observation, error) {
	seen, err := t.look(ctx, v)
	if err == nil && seen.live == nil {
		return nil, failure.New(fmt.Sprintf("etcd on %s does not respond", t.nodes[0].Name),
			failure.Hint("check the cluster's health with kluster top; an external etcd is not supported"))
	}
	return seen, err
}

// read returns the cluster's current objects.
func (t *target) read(ctx context.Context) (state, error) {
	seen, err := t.lookAtObjects(ctx, view{})
	if err != nil {
		return nil, err
	}
	return seen.live, nil
}
