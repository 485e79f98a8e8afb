package change

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/dynamic"

	"github.com/kluster-project/kluster/internal/addon/addonspec"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/change/changespec"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/nodeparts"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/cri"
	"github.com/kluster-project/kluster/provider"
)

const repairTimeout = 5 * time.Minute

// RestoreCommand switches a node back to the runtime that is recorded in its configuration.
var RestoreCommand = []string{"kluster-node", "runtime", "restore"}

// Repair puts running nodes back into service if kluster was killed while swapping their container runtime.
func (c *Cluster) Repair(ctx context.Context, machines []provider.Node) error {
	for _, n := range xslices.Filter(machines, cluster.IsRunning) {
		if work, err := clusterlock.Unfinished(ctx, c.Provider, n); work != changespec.Swap.Name || err != nil {
			continue // the calling command reports unreadable nodes
		}
		step := c.Reporter.Step("Recovering "+n.Name+" from a killed runtime swap", 0)
		err := c.finishSwap(ctx, n, step)
		if step.End(err); err != nil {
			return fmt.Errorf("recovering node %s from an interrupted runtime swap: %w", n.Name, err)
		}
	}
	return nil
}

func (c *Cluster) finishSwap(ctx context.Context, machine provider.Node, step status.Step) error {
	ctx, cancel := context.WithTimeoutCause(ctx, repairTimeout, cluster.ChangeTimeoutError(repairTimeout))
	defer cancel()
	if err := c.Connect(ctx); err != nil {
		return err
	}
	n := c.Node(machine)
	n.Work = changespec.Swap.Name

	if !isRepaired(ctx, n) {
		if err := c.RestoreRuntime(ctx, n, step); err != nil {
			return err
		}
	}
	if err := c.balance(ctx, n, true); err != nil {
		return err
	}
	return release(ctx, n)
}

// isRepaired reports whether the user has already repaired the node after an interrupted swap,
// judging by whether it is uncordoned. If so, its pods must not be restarted.
func isRepaired(ctx context.Context, n *drain.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, apicall.RequestTimeout) // the API may be down along with this node
	defer cancel()
	object, err := n.Object(ctx)
	return err == nil && !object.Spec.Unschedulable
}

// RestoreRuntime starts the runtime that is recorded in a node's configuration, and waits for the node.
func (c *Cluster) RestoreRuntime(ctx context.Context, n *drain.Node, step status.Step) error {
	runtime, err := cluster.RuntimeOf(ctx, c.Provider, n.Machine)
	if err != nil {
		return err
	}

	FreeSockets(ctx, n)
	started := time.Now()
	if err := n.Do(ctx, RestoreCommand...); err != nil {
		return err
	}
	if err := AwaitRuntime(ctx, n, runtime, started, step); err != nil {
		return err
	}
	return c.LabelRuntime(ctx, n, runtime)
}

// FreeSockets removes the empty directories that appear when a pod mounts the socket of a stopped
// runtime. They would keep that runtime from starting.
func FreeSockets(ctx context.Context, n *drain.Node) {
	sockets := xslices.FlatMap(cri.All(), func(r cri.Runtime) []string { return r.MountableSockets })
	_ = n.Do(ctx, append([]string{"rmdir"}, xslices.Distinct(sockets)...)...) // most are not directories
}

// AwaitRuntime waits until a node whose kubelet was started is Ready and reports the given runtime.
func AwaitRuntime(ctx context.Context, n *drain.Node, runtime cri.Runtime, started time.Time, step status.Step) error {
	return n.Await(ctx, step, started, func(info corev1.NodeSystemInfo) string {
		if now, ok := cri.Reported(info.ContainerRuntimeVersion); !ok || now.Name != runtime.Name {
			return "the node reports runtime " + info.ContainerRuntimeVersion
		}
		return ""
	})
}

// LabelRuntime labels a Node with the OCI runtimes that its container runtime supports, and creates a
// RuntimeClass for each. It also updates kubeadm's CRI socket annotation.
func (c *Cluster) LabelRuntime(ctx context.Context, n *drain.Node, runtime cri.Runtime) error {
	holds, err := nodeparts.Manifest(ctx, c.Env, n.Machine)
	if err != nil {
		return err
	}
	installed := nodeimages.OCIOf(holds)
	supported := nodeimages.Runs{Runtime: runtime, OCI: installed}.Classes()
	labels := map[string]any{}
	for _, name := range installed {
		labels[addonspec.OCILabel+name] = nil
	}
	for _, name := range supported {
		labels[addonspec.OCILabel+name] = "true"
	}

	meta := map[string]any{"labels": labels}
	object, err := n.Object(ctx)
	if err != nil {
		return err
	}
	if _, annotated := object.Annotations[cri.SocketAnnotation]; annotated {
		meta["annotations"] = map[string]any{cri.SocketAnnotation: runtime.Socket}
	}
	if err := n.Patch(ctx, map[string]any{"metadata": meta}); err != nil {
		return err
	}
	return ApplyRuntimeClasses(ctx, c.Dynamic, supported)
}

// ApplyRuntimeClasses creates the RuntimeClasses for the named OCI runtimes.
func ApplyRuntimeClasses(ctx context.Context, client dynamic.Interface, names []string) error {
	table, err := addonspec.Load()
	if err != nil {
		return err
	}
	classes, err := table.RuntimeClasses(names)
	if err != nil {
		return err
	}
	for _, o := range classes {
		err := apicall.Persist(ctx, "applying "+o.GetKind()+" "+o.GetName(), func(ctx context.Context) error { return apicall.ApplyObject(ctx, client, o) })
		if err != nil {
			return err
		}
	}
	return nil
}
