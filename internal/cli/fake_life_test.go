package cli

import (
	"context"
	"errors"
	"os"
	"slices"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/lifecycle"
)

// lifeStates are what machines are after a verb.
var lifeStates = map[lifecycle.Verb]string{
	lifecycle.Stop: "stopped", lifecycle.Start: "running", lifecycle.Restart: "running", lifecycle.Reboot: "running",
	lifecycle.Pause: "paused", lifecycle.Resume: "running",
}

// Life changes states at once. It is refused with $FAKE_ERROR "quorum", fails half way with
// "late", and lasts until it is interrupted with "wait".
func (f *fakeClusters) Life(ctx context.Context, opt lifecycle.Options) (*lifecycle.Result, error) {
	result := &lifecycle.Result{Cluster: opt.Cluster, Verb: opt.Verb, Nodes: []lifecycle.NodeResult{}, Seconds: 1}
	switch os.Getenv("FAKE_ERROR") {
	case "quorum":
		if !opt.Force {
			return result, failure.New("stopping it leaves 1 of 3 control planes", failure.Hint("--force does it all the same"), failure.Exit(failure.CodeHost))
		}
	case "wait":
		f.reporter.Note("waiting")
		<-ctx.Done()
		return result, context.Cause(ctx)
	}
	infos, err := f.load()
	if err != nil {
		return result, err
	}
	for i := range infos {
		for j := range infos[i].Nodes {
			n := &infos[i].Nodes[j]
			if infos[i].Name != opt.Cluster || len(opt.Nodes) > 0 && !slices.Contains(opt.Nodes, n.Name) {
				continue
			}
			before := n.State
			n.State = lifeStates[opt.Verb]
			result.Nodes = append(result.Nodes, lifecycle.NodeResult{
				Node: n.Name, Role: n.Role, Before: before, State: n.State, Changed: before != n.State, Ready: n.State == "running",
			})
			if os.Getenv("FAKE_ERROR") == "late" {
				return result, errors.New("not done within 5m0s")
			}
		}
	}
	return result, f.save(infos)
}
