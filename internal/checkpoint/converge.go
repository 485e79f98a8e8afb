package checkpoint

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/kube/apicall"
)

// This file runs the reset loop. decide.go makes its decisions.

// reactionTime is how long to let controllers react to etcd edits before comparing again.
const reactionTime = 200 * time.Millisecond

// observation is the state of a cluster at one moment.
type observation struct {
	at    time.Time
	live  state // nil if etcd is unreadable
	nodes map[string]nodeState
	todo  []string // see pass.todo
	// broken says why the control plane does not work, or is empty if it does.
	broken string
}

// look observes the cluster with a function of nodes.sh.
func (t *target) look(ctx context.Context, function ...string) (*observation, error) {
	seen := &observation{at: time.Now()}
	var err error
	seen.nodes, err = t.inspectNodes(ctx, function)
	if err != nil {
		return nil, err
	}
	live, unreadable := parseRange(seen.nodes[t.nodes[0].Name].etcd)
	seen.live = live
	seen.todo = seen.nodes[t.nodes[0].Name].todo
	for name, n := range seen.nodes {
		if n.down != "" {
			seen.broken = n.down + " on " + name + " is not ready"
		}
	}
	if unreadable != nil {
		seen.broken = "etcd does not respond"
	}
	return seen, context.Cause(ctx)
}

// observe returns the cluster's current state. The first time that etcd is readable, it also stores
// the differences from the checkpoint in r.result.Changes.
func (r *reset) observe(ctx context.Context) (*observation, error) {
	seen := r.early
	r.early = nil
	if seen == nil {
		var err error
		seen, err = r.target.look(ctx, "inspect")
		if err != nil {
			return nil, err
		}
	}
	if seen.live != nil && r.result.Changes == nil {
		r.result.Changes = r.goal.changes(seen)
		r.result.Volumes = append(r.result.Volumes, r.goal.keptVolumes(seen)...)
	}
	return seen, nil
}

// converge undoes differences from the checkpoint until none remain and the cluster is ready. If only
// a hard reset can help, it returns the reason.
func (r *reset) converge(ctx context.Context, step status.Step) (whyHard string, err error) {
	lastWorked, waitingFor := time.Now(), "etcd"
	for {
		seen, err := r.observe(ctx)
		if err != nil {
			return "", fmt.Errorf("waiting for %s: %w", waitingFor, err)
		}
		if seen.broken == "" {
			lastWorked = time.Now()
		}
		next := r.goal.decide(seen, r.done, time.Since(lastWorked))
		switch next.phase {
		case needsHardReset:
			return next.reason, nil
		case fighting:
			return "", r.fightError(next.reason)
		}

		if err := r.editTodo(ctx, "add_todo", next.todo); err != nil {
			return "", err
		}
		if err := r.target.write(ctx, next.edits); err != nil && ctx.Err() == nil {
			return "etcd rejected the changes: " + err.Error(), nil
		}
		written := time.Now()
		if err := r.finishPass(ctx, next); err != nil {
			return "", err
		}

		switch next.phase {
		case finished:
			return "", nil
		case waiting:
			waitingFor = next.reason
			step.Detail(waitingFor)
			wait.For(ctx, apicall.PollEvery)
		default:
			waitingFor = "the changes to be undone"
			wait.For(ctx, reactionTime-time.Since(written))
		}
	}
}

// finishPass cleans up the nodes after the edits of a pass are in etcd.
func (r *reset) finishPass(ctx context.Context, p pass) error {
	slog.Debug("reset pass", "phase", p.phase, "edits", len(p.edits), "nodes", p.cleanups)
	if err := r.clean(ctx, p.cleanups); err != nil {
		return err
	}
	r.done = r.done.after(p, time.Now())
	r.result.Volumes = append(r.result.Volumes, r.goal.volumeActions(p)...)
	return nil
}

func (r *reset) fightError(reason string) error {
	return failure.With(fmt.Errorf("cannot reset cluster %q to %s: %s", r.target.name, r.from.title, reason),
		failure.Hint("if a test started that controller, stop it before the reset"),
		failure.Hint("if it had not finished its work when the state was saved, wait for it and run: kluster checkpoint --cluster %s", r.target.name),
		failure.Hint("to make kluster create wait for it, add a condition to prepare.wait"))
}

func (r *reset) waitProxies(ctx context.Context) error {
	batch := provision.New(r.target.Env, &clusterconfig.Cluster{Name: r.target.name})
	for _, n := range r.target.nodes {
		batch.Nodes[n.Name] = n.Node
	}
	return batch.WaitProxies(ctx)
}
