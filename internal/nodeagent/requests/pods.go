package requests

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// podControl stops pods, and makes the kubelet forget them.
type podControl struct{ *Node }

const (
	// marksDir has a file for each pod that a reset has suspended, and not yet forgotten or released.
	marksDir = "/run/kluster-suspended"
	// discarded is the content of such a file once the pod's containers are removed.
	discarded = "discarded"
	// bait looks like the directory of a deleted pod. The kubelet removes it in its next housekeeping,
	// which also drops the final statuses of pods.
	bait = agentapi.PodsDir + "/kluster-reset"

	// statusCacheTime is how long the kubelet remembers a removed container, and would count a restart.
	statusCacheTime = 1200 * time.Millisecond
	// statusWriteTime is how long a busy kubelet takes to send the status of one pod. It sends them in turn.
	statusWriteTime = 150 * time.Millisecond
	// suspendTimeout is short, because a process in an uninterruptible sleep stops only when it wakes up.
	suspendTimeout = 2 * time.Second
	// releaseTimeout is limited, because a kubelet never releases a pod whose CSI driver is gone.
	releaseTimeout = 10 * time.Second
	cleanupTimeout = time.Minute
)

func (c podControl) suspended() []types.UID {
	return xslices.Map(c.names(marksDir), func(name string) types.UID { return types.UID(name) })
}

func (c podControl) mark(pods []types.UID, content string) error {
	for _, pod := range pods {
		if err := files.Write(c.path(marksDir, string(pod)), []byte(content), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// cgroups returns a pod's cgroup, which exists until the kubelet has released its volumes and addresses.
func (c podControl) cgroups(pod types.UID) []string {
	root := "/sys/fs/cgroup"
	if c.exists(root, "pids") {
		root += "/pids"
	}
	name := "*pod" + strings.ReplaceAll(string(pod), "-", "?") + "*"
	return c.glob(root+"/kubelet*/*/"+name, root+"/kubelet*/*/*/"+name)
}

func (c podControl) hasCgroup(pod types.UID) bool { return len(c.cgroups(pod)) > 0 }

func (c podControl) limitPIDs(pods []types.UID, limit string) {
	for _, cgroup := range xslices.FlatMap(pods, c.cgroups) {
		_ = os.WriteFile(c.path(cgroup, "pids.max"), []byte(limit), 0o644) // the kubelet may have removed it
	}
}

// suspend stops processes. The kubelet sees no exit, so it neither starts their containers
// again nor backs off.
func (c podControl) suspend(ctx context.Context, r agentapi.Suspend) error {
	pods := r.Pods
	if err := c.mark(pods, ""); err != nil {
		return err
	}
	isActive := func(p process) bool {
		return !p.isSuspended && (slices.Contains(pods, p.pod) || p.isComponent(r.Components...))
	}
	await(ctx, suspendTimeout, func() bool { return !c.signal(syscall.SIGSTOP, isActive) })
	// This keeps preStop hooks from running. systemd lifts it when a container exits.
	c.limitPIDs(pods, "0")
	return c.discard(ctx, slices.DeleteFunc(slices.Clone(pods), c.hasCgroup))
}

// discard begins to make the kubelet forget pods that it has released.
func (c podControl) discard(ctx context.Context, pods []types.UID) error {
	if len(pods) == 0 {
		return nil
	}
	if err := os.MkdirAll(c.path(bait), 0o750); err != nil {
		return err
	}
	c.removeSandboxes(ctx, pods)
	return c.mark(pods, discarded)
}

// killOnce reports whether the pods had no processes.
func (c podControl) killOnce(pods []types.UID) bool {
	return !c.signal(syscall.SIGKILL, func(p process) bool { return slices.Contains(pods, p.pod) })
}

func (c podControl) kill(ctx context.Context, pods []types.UID) error {
	if !await(ctx, cleanupTimeout, func() bool { return c.killOnce(pods) }) {
		return errors.New("killed pods still have processes after a minute")
	}
	return nil
}

func (c podControl) awaitRelease(ctx context.Context, pods []types.UID) error {
	await(ctx, releaseTimeout, func() bool {
		c.killOnce(pods) // the kubelet may have been starting a container
		return !slices.ContainsFunc(pods, c.hasCgroup)
	})
	return c.kill(ctx, pods)
}

func (c podControl) forget(ctx context.Context, r agentapi.Forget) error {
	if err := c.awaitRelease(ctx, r.Pods); err != nil {
		return err
	}
	late := xslices.Filter(r.Pods, func(pod types.UID) bool { return c.text(marksDir, string(pod)) != discarded })
	if err := c.discard(ctx, late); err != nil {
		return err
	}
	if r.RestartKubelet {
		if err := c.restartKubelet(ctx); err != nil {
			return err
		}
	}
	if !r.RestartKubelet || r.HasPlugins || slices.ContainsFunc(r.Pods, c.hasVolumes) {
		if err := c.awaitCleanup(ctx, r.Pods); err != nil {
			return err
		}
	}
	// It may still be sending the final statuses, which would mark the restarted pods as failed.
	if !r.RestartKubelet && !wait.For(ctx, time.Duration(len(c.suspended()))*statusWriteTime) {
		return context.Cause(ctx)
	}

	c.limitPIDs(r.Pods, "max")
	for _, pod := range r.Pods {
		// The kubelet would take the restart count from the names of the logs.
		for _, leftover := range c.glob("/var/log/pods/*_"+string(pod), marksDir+"/"+string(pod)) {
			if err := os.RemoveAll(c.path(leftover)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c podControl) hasVolumes(pod types.UID) bool {
	return len(c.glob(agentapi.PodsDir+"/"+string(pod)+"/volumes/*/*")) > 0
}

// awaitCleanup waits for the kubelet's next housekeeping.
func (c podControl) awaitCleanup(ctx context.Context, pods []types.UID) error {
	if !await(ctx, cleanupTimeout, func() bool { return !c.exists(bait) && !slices.ContainsFunc(pods, c.isRemembered) }) {
		return errors.New("the kubelet did not clean up its pods within a minute")
	}
	return nil
}

// restartKubelet waits for the containers of all killed pods, including the test's. A starting kubelet
// spends three seconds on each container that vanishes while it lists them.
func (c podControl) restartKubelet(ctx context.Context) error {
	killed := c.suspended()
	await(ctx, releaseTimeout, func() bool { return !slices.ContainsFunc(killed, c.hasContainers) })
	return errors.Join(c.systemctl(ctx, "restart", "kubelet"), os.MkdirAll(c.path(bait), 0o750))
}

func (c podControl) hasContainers(pod types.UID) bool {
	hasChildren := func(cgroup string) bool { return len(c.glob(cgroup+"/*/cgroup.procs")) > 0 }
	return slices.ContainsFunc(c.cgroups(pod), hasChildren)
}

func (c podControl) isRemembered(pod types.UID) bool {
	mark, err := os.Stat(c.path(marksDir, string(pod)))
	return err == nil && time.Since(mark.ModTime()) < statusCacheTime || c.exists(agentapi.PodsDir, string(pod))
}

func (c podControl) release(ctx context.Context, r agentapi.Release) error {
	if err := c.awaitRelease(ctx, r.Pods); err != nil {
		return err
	}
	return c.removeDirs(ctx, append(r.Dirs, marksDir)...)
}
