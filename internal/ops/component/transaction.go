package component

import (
	"context"
	"fmt"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// checkMounts returns an error if an edit would change a file that the user mounted.
func (n *node) checkMounts(edits []agentapi.Edit) error {
	for _, e := range edits {
		if at, ok := xslices.Find(n.NodeConf.Mounts, func(at string) bool { return cluster.Within(e.Path, at) }); ok {
			return cluster.PreconditionError(fmt.Errorf("cannot change %s, because %s is mounted from the host", e.Path, at), "create a cluster without that mount")
		}
	}
	return nil
}

// begin edits files in a new session. The caller must commit or roll back, even if begin fails.
func (n *node) begin(ctx context.Context, edits []agentapi.Edit, undo ...agentapi.Step) error {
	n.session = agentclient.Open(ctx, n.Node)
	_, err := n.session.Call(ctx, agentapi.StepInstall.With(agentapi.Install{Transaction: agentapi.BuildTransaction, Edits: edits, Undo: undo}))
	return err
}

func (n *node) commit(ctx context.Context) error {
	if _, err := n.session.Call(ctx, agentapi.StepCommit.With(agentapi.BuildTransaction)); err != nil {
		return err
	}
	_ = n.session.Close(ctx) // it only removes the staged binaries
	return nil
}

// rollBack ends the session, and repeats the rollback if the agent was killed.
func (n *node) rollBack(ctx context.Context) error {
	if n.session.Close(ctx) == nil {
		return nil
	}
	return n.settle(ctx)
}
