package change

import (
	"context"
	"errors"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/provider"
)

// This file has the steps of a runtime swap that its recovery needs too.

// isSwapPermanent reports whether a node has its new software, and would keep it after a reboot.
func (c *Change) isSwapPermanent(ctx context.Context, n cluster.Node, change *NodeChange) (bool, error) {
	if change.Swap == nil {
		return false, nil
	}
	conf, err := n.Config(ctx)
	if err != nil {
		return false, err
	}
	installed, err := imageparts.Manifest(ctx, n)
	if err != nil {
		return false, err
	}
	isSwitching, err := isSwappingVersions(ctx, n)
	if err != nil {
		return false, err
	}

	to := change.To
	hasRuntimes := agentapi.RuntimesOf(conf.Runtime, conf.OCIRuntime) == to.runtimes()
	hasVersions := maps.Equal(nodeimages.VersionsOf(installed).Only(to.Versions.Products()...), to.Versions)
	return hasRuntimes && hasVersions && !isSwitching, nil
}

func isSwappingVersions(ctx context.Context, n cluster.Node) (bool, error) {
	err := n.Env.Provider.Stat(ctx, n.ID, string(agentapi.SwapTransaction))
	if errors.Is(err, provider.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// SoftwareOf returns the stored form of a node's runtimes.
func SoftwareOf(c cri.Choice) Software {
	return Software{Runtime: c.Name, OCIRuntime: c.OCI.Name, IsOCIChosen: c.IsOCIChosen, Versions: c.Shown}
}

// Choice is the inverse of SoftwareOf.
func (s Software) Choice() cri.Choice {
	c, _ := cri.Choose(s.Runtime, s.OCIRuntime, s.Versions) // they were valid when they were stored
	c.IsOCIChosen, c.Shown = s.IsOCIChosen, s.Versions
	return c
}

func (s Software) runtimes() agentapi.Runtimes { return agentapi.RuntimesOf(s.Runtime, s.OCIRuntime) }

// finishSwap updates the checkpoints unless the killed command has, because that cannot be repeated.
func (c *Change) finishSwap(ctx context.Context, n cluster.Node, change *NodeChange) {
	reply, err := agentclient.Call(ctx, n, agentapi.StepConfig)
	if err != nil {
		c.warnOfCheckpoints(err)
	} else if CountFollowed(reply.Config) == change.Swap.Followed {
		c.FollowSwap(ctx, n, change)
	}
}

// CountFollowed returns how many swaps a node's checkpoints have followed, in all.
func CountFollowed(config agentapi.Config) int {
	count := 0
	for _, saved := range config.Saved {
		count += len(saved.Swaps)
	}
	return count
}

// FollowSwap updates a node's checkpoints, so that a reset keeps its new runtime.
func (c *Change) FollowSwap(ctx context.Context, n cluster.Node, change *NodeChange) {
	follow := agentapi.FollowSwap{
		Swap:   agentapi.Swap{From: change.From.runtimes(), To: change.To.runtimes()},
		Before: change.Swap.Config, Generated: change.Swap.Generated, Images: change.Swap.Images,
	}
	if err := agentclient.Do(ctx, n, agentapi.StepFollowSwap.With(follow)); err != nil {
		c.warnOfCheckpoints(err)
	}
}

func (c *Change) warnOfCheckpoints(err error) {
	c.Reporter.Note("warning: the cluster cannot be reset to its existing checkpoints: %v", err)
}

func (c *Change) undoSwap(ctx context.Context, n *drain.Drain, change *NodeChange, step status.Step) error {
	if change.Swap != nil { // the node may have recorded the new runtime
		if err := RecordRuntime(ctx, n.Node, change.From); err != nil {
			return err
		}
	}
	if err := c.RestoreRuntime(ctx, n, step); err != nil {
		return err
	}
	return c.clearLegacyMark(ctx, n.Node)
}

// RecordRuntime sets the runtimes that a node starts when it boots or is restored.
func RecordRuntime(ctx context.Context, n cluster.Node, s Software) error {
	choice := agentapi.Choice{Runtime: s.Runtime, OCIRuntime: s.OCIRuntime, IsOCIChosen: s.IsOCIChosen}
	return agentclient.Do(ctx, n, agentapi.StepRecordRuntime.With(choice))
}

// RestoreRuntime starts the runtime that is recorded in a node's configuration, and waits for the node.
func (c *Change) RestoreRuntime(ctx context.Context, n *drain.Drain, step status.Step) error {
	runtime, err := n.Node.Runtime(ctx)
	if err != nil {
		return err
	}

	FreeSockets(ctx, n.Node)
	started := time.Now()
	if err := agentclient.Do(ctx, n.Node, agentapi.StepTakeOver, agentapi.StepRestoreRuntime); err != nil {
		return err
	}
	if err := AwaitRuntime(ctx, n, runtime, started, step); err != nil {
		return err
	}
	return c.LabelRuntime(ctx, n.Node, runtime)
}

// FreeSockets removes the empty directories that appear when a pod mounts the socket of a stopped
// runtime. They would keep that runtime from starting.
func FreeSockets(ctx context.Context, n cluster.Node) {
	sockets := xslices.FlatMap(cri.All(), func(r cri.Runtime) []string { return r.MountableSockets })
	_ = n.Run(ctx, append([]string{"rmdir"}, xslices.Distinct(sockets)...)...) // most are not directories
}

// AwaitRuntime waits until a node whose kubelet was started is Ready and reports the given runtime.
func AwaitRuntime(ctx context.Context, n *drain.Drain, runtime cri.Runtime, started time.Time, step status.Step) error {
	return n.Await(ctx, step, ready.Expectation{Started: started, Differs: func(info corev1.NodeSystemInfo) string {
		if now, ok := cri.Reported(info.ContainerRuntimeVersion); !ok || now.Name != runtime.Name {
			return "the node reports runtime " + info.ContainerRuntimeVersion
		}
		return ""
	}})
}

// LabelRuntime labels a Node with the OCI runtimes that its container runtime supports, and creates a
// RuntimeClass for each. It also updates kubeadm's CRI socket annotation.
func (c *Change) LabelRuntime(ctx context.Context, n cluster.Node, runtime cri.Runtime) error {
	installed, err := imageparts.Manifest(ctx, n)
	if err != nil {
		return err
	}
	ociRuntimes := nodeimages.OCIOf(installed)
	supported := runtime.Classes(ociRuntimes)
	labels := map[string]any{}
	for _, name := range ociRuntimes {
		labels[addonspec.OCILabel+name] = nil
	}
	for _, name := range supported {
		labels[addonspec.OCILabel+name] = "true"
	}

	meta := map[string]any{"labels": labels}
	object, err := c.NodeObject(ctx, n.Name)
	if err != nil {
		return err
	}
	if _, annotated := object.Annotations[cri.SocketAnnotation]; annotated {
		meta["annotations"] = map[string]any{cri.SocketAnnotation: runtime.Socket}
	}
	if err := c.PatchNode(ctx, n.Name, map[string]any{"metadata": meta}); err != nil {
		return err
	}
	return c.ApplyRuntimeClasses(ctx, supported)
}

// ApplyRuntimeClasses creates the RuntimeClasses for the named OCI runtimes.
func (c *Change) ApplyRuntimeClasses(ctx context.Context, names []string) error {
	table, err := addonspec.Load()
	if err != nil {
		return err
	}
	classes, err := table.RuntimeClasses(names)
	if err != nil {
		return err
	}
	return c.Apply(ctx, classes...)
}
