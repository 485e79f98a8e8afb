package create

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// runtimePoll is longer than most creates take, so that they pay little for the check.
const runtimePoll = 15 * time.Second

// watchRuntimes returns an error once a node's container runtime has failed for the same reason in two polls.
// systemd would restart it until the create times out. It returns nil when all runtimes serve, or ctx is done.
func watchRuntimes(ctx context.Context, b *provision.Batch) error {
	pending := slices.Clone(b.Cfg.Nodes)
	reasons := map[string]string{}
	for len(pending) > 0 && wait.For(ctx, runtimePoll) {
		machines, _ := cluster.Machines(ctx, b.Env, b.Cfg.Name) // the running step reports an engine that is down
		for _, machine := range xslices.Filter(machines, cluster.Node.IsRunning) {
			i := slices.IndexFunc(pending, func(n clusterconfig.Node) bool { return n.Name == machine.Name })
			if i < 0 {
				continue
			}
			choice, err := pending[i].Choice()
			if err != nil || serves(ctx, machine, choice.Runtime) {
				pending = slices.Delete(pending, i, i+1)
				continue
			}

			reason := startFailure(ctx, machine, choice.Runtime)
			if reason != "" && reason == reasons[machine.Name] {
				return failure.New(fmt.Sprintf("%s does not start on %s: %s", choice.Name, machine.Name, reason),
					failure.Hint("check your patches and mounts of %s", choice.Patchable.File))
			}
			reasons[machine.Name] = reason
		}
	}
	return nil
}

func serves(ctx context.Context, n cluster.Node, runtime cri.Runtime) bool {
	return runtime.InKubelet() || n.Run(ctx, runtime.Crictl("version")...) == nil
}

// startFailure returns the line of a runtime's journal that says why it does not start, or "".
func startFailure(ctx context.Context, n cluster.Node, runtime cri.Runtime) string {
	args := []string{"journalctl", "--output=cat", "--no-pager", "--boot"}
	for _, unit := range runtime.Units {
		args = append(args, "--unit="+unit)
	}
	journal, _ := n.Output(ctx, args...) // the node may still be booting
	return cri.StartFailure(journal)
}

// watchDeletion returns an error once the cluster is deleted, which otherwise looks like an API server that
// does not respond. It returns nil when ctx ends.
func watchDeletion(ctx context.Context, b *provision.Batch) error {
	balancer := provider.Selector{nodespec.LabelCreation: b.ID, nodespec.LabelRole: string(nodespec.RoleLoadBalancer)}
	for wait.For(ctx, apicall.DeletedPollInterval) {
		if found, err := b.Select(ctx, balancer); err == nil && len(found) == 0 {
			return errors.New("the cluster's nodes were removed")
		}
	}
	return nil
}
