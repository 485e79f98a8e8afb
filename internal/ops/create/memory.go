package create

import (
	"cmp"
	"context"
	"fmt"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// memoryCheckVariable turns the memory check off if it is "off". It is not a flag, because pools, e2e
// runs, the kind command and the Go API create clusters too.
const memoryCheckVariable = "KLUSTER_MEMORY_CHECK"

// roleMemory maps each role to the bytes that an idle node uses. docs/install.md lists them.
var roleMemory = map[nodespec.Role]int64{nodespec.RoleControlPlane: 600e6, nodespec.RoleWorker: 150e6}

const (
	// engineMemory is what the kernel and the container engine use themselves.
	engineMemory = 400e6
	// workloadMemory is the least that a cluster should leave for its pods.
	workloadMemory = 500e6
)

// checkMemory refuses a cluster that cannot fit, which would only time out. It warns if the cluster
// fits barely, also beside the nodes that exist.
func checkMemory(ctx context.Context, b *provision.Batch, host provider.Host) error {
	if isMemoryCheckOff(b.Env) || host.Memory == 0 || b.HostCluster() != nil {
		return nil
	}
	need := int64(engineMemory)
	for _, n := range b.Cfg.Nodes {
		need += roleMemory[n.Role]
	}
	advice := cmp.Or(host.MoreMemory, "add memory")
	if len(b.Cfg.Nodes) > 1 {
		advice += "; or create fewer control plane nodes, as with --control-planes 1"
	}
	if host.Memory < need {
		return failure.New(fmt.Sprintf("the container engine has %s of memory, but needs about %s to run this cluster", status.Size(host.Memory), status.Size(need)),
			failure.Exit(failure.CodeHost), failure.Hint("%s", advice), failure.Hint("to try anyway, set %s=off", memoryCheckVariable))
	}
	others, err := memoryOfOthers(ctx, b)
	if err != nil {
		return err
	}
	if host.Memory < need+others+workloadMemory {
		b.Reporter.Note("warning: memory is tight: the container engine has %s, and needs about %s for its clusters without any workload; %s",
			status.Size(host.Memory), status.Size(need+others), advice)
	}
	return nil
}

func isMemoryCheckOff(env *cluster.Env) bool {
	if env.LookupEnv == nil {
		return false
	}
	setting, _ := env.LookupEnv(memoryCheckVariable)
	return setting == "off"
}

// memoryOfOthers estimates the memory of the other clusters' nodes that are running or paused.
func memoryOfOthers(ctx context.Context, b *provision.Batch) (bytes int64, err error) {
	nodes, err := b.Select(ctx, provider.Selector{nodespec.LabelCluster: ""})
	for _, n := range nodes {
		if n.State == provider.StateRunning || n.State == provider.StatePaused {
			bytes += roleMemory[nodespec.Role(n.Labels[nodespec.LabelRole])]
		}
	}
	return bytes, err
}
