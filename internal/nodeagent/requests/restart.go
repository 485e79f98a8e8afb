package requests

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/nodeagent/nft"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// This file restarts static pods, except those that kubeadm replaces. It avoids three waits of the kubelet:
//
//   - It backs off if it sees an exited container, but not if the container has vanished.
//   - It tries a new manifest only every 10 to 15 seconds while the old pod exists.
//   - Before it starts etcd, it waits for an API server that cannot answer without etcd.

const (
	// containerGrace is enough for running requests, and for etcd to hand over its leadership. The API server
	// and etcd would wait for their watches, which never end.
	containerGrace = time.Second
	unitGrace      = 10 * time.Second
	// etcdStartTimeout limits how long the API server's clients are refused.
	etcdStartTimeout = 20 * time.Second
	refusalTable     = "inet kluster-restart"
	kubeProxy        = "kube-proxy"
)

func (n *Node) restart(ctx context.Context, r agentapi.Restart) error {
	for _, unit := range r.Units {
		if err := n.restartUnit(ctx, unit); err != nil {
			return err
		}
	}
	if r.AreReplaced {
		for _, name := range r.Containers {
			err := os.Rename(n.path(agentapi.Manifest(name)), n.path(agentapi.NextManifest(name)))
			if err != nil && !errors.Is(err, fs.ErrNotExist) { // a killed restart has hidden it already
				return err
			}
		}
	}

	grace := containerGrace
	if r.AreSuspended {
		grace = 0
	}
	return n.restartContainers(ctx, grace, r.Containers...)
}

// restartUnit does not wait for the start, because a local build may never report that it is ready.
func (n *Node) restartUnit(ctx context.Context, unit string) error {
	bounded, cancel := context.WithTimeout(ctx, unitGrace)
	defer cancel()
	if n.systemctl(bounded, "stop", unit) != nil {
		_ = n.systemctl(ctx, "kill", "--kill-who=main", "--signal=KILL", unit) // it may have just exited
		if err := n.systemctl(ctx, "stop", unit); err != nil {
			return err
		}
	}
	_ = n.systemctl(ctx, "reset-failed", unit) // fails if systemd has unloaded the unit
	return n.systemctl(ctx, "start", "--no-block", unit)
}

// daemonContainers returns the named containers of static pods and kube-proxy, running or not.
func (n *Node) daemonContainers(ctx context.Context, names ...string) (found []agentapi.Container, err error) {
	err = n.withRuntime(ctx, func(ctx context.Context, c criClient) error {
		all, err := c.containers(ctx, map[string]string{namespaceLabel: metav1.NamespaceSystem})
		found = xslices.Filter(all, func(container agentapi.Container) bool {
			isStatic := !strings.Contains(string(container.Pod), "-") // the kubelet's UIDs are plain digests
			return slices.Contains(names, container.Name) && (isStatic || container.Name == kubeProxy)
		})
		return err
	})
	return found, err
}

// restartContainers leaves each pod with a manifest, also if it fails.
func (n *Node) restartContainers(ctx context.Context, grace time.Duration, names ...string) error {
	if len(names) == 0 {
		return nil
	}
	replaced := xslices.Filter(names, func(name string) bool { return n.exists(agentapi.NextManifest(name)) })
	restartsEtcd := slices.Contains(names, agentapi.EtcdServer)
	if restartsEtcd {
		// Both only save time.
		_, _ = n.Run(ctx, "nft", nft.Refuse(refusalTable, nodespec.APIServerPort, 2*etcdStartTimeout))
		defer func() { _, _ = n.Run(context.WithoutCancel(ctx), "nft", nft.Without(refusalTable)) }()
	}

	err := n.removeOld(ctx, grace, names, replaced)
	for _, name := range replaced {
		err = errors.Join(err, os.Rename(n.path(agentapi.NextManifest(name)), n.path(agentapi.Manifest(name))))
	}

	if err == nil && restartsEtcd && n.exists(agentapi.Manifest(agentapi.EtcdServer)) {
		await(ctx, etcdStartTimeout, func() bool {
			started, _ := n.daemonContainers(ctx, agentapi.EtcdServer)
			return len(started) > 0
		})
	}
	return err
}

// removeOld removes the named containers, and waits until the kubelet has released the pods that are replaced.
func (n *Node) removeOld(ctx context.Context, grace time.Duration, names, replaced []string) error {
	old, err := n.daemonContainers(ctx, names...)
	if err != nil {
		return err
	}
	for _, name := range replaced {
		if err := files.Remove(n.path(agentapi.Manifest(name))); err != nil {
			return err
		}
	}
	if len(replaced) > 0 {
		// A suspended kubelet could see the container vanish first, and start it again. A running one may have
		// removed it already.
		_ = n.removeContainers(ctx, grace, old)
	} else if err := n.removeUnseen(ctx, grace, old); err != nil {
		return err
	}

	var released, idle []types.UID
	for _, container := range old {
		runs := slices.ContainsFunc(old, func(c agentapi.Container) bool { return c.Pod == container.Pod && c.Running })
		if slices.Contains(replaced, container.Name) {
			released = append(released, container.Pod)
		} else if !runs { // the kubelet does not act on the removal of an exited container
			idle = append(idle, container.Pod)
		}
	}
	if len(released)+len(idle) > 0 {
		n.removeSandboxes(ctx, slices.Concat(released, idle))
	}
	n.awaitTerminated(ctx, released)
	return nil
}

// awaitTerminated waits for the kubelet's last step in ending a pod, which removes its cgroup. If the kubelet's
// housekeeping gets there first, it removes the pod's directory too, and that step is still to come.
func (n *Node) awaitTerminated(ctx context.Context, pods []types.UID) {
	if len(pods) == 0 {
		return
	}
	await(ctx, releaseTimeout, func() bool { return !slices.ContainsFunc(pods, podControl{n}.hasCgroup) })

	margin := 2 * pollInterval
	if slices.ContainsFunc(pods, func(pod types.UID) bool { return !n.exists(agentapi.PodsDir, string(pod)) }) {
		margin = time.Second
	}
	wait.For(ctx, margin)
}

// removeUnseen suspends the kubelet while it removes containers, unless the kubelet serves the CRI itself.
func (n *Node) removeUnseen(ctx context.Context, grace time.Duration, containers []agentapi.Container) error {
	if len(containers) == 0 {
		return nil
	}
	if !n.Runtime.InKubelet() {
		isKubelet := func(p process) bool { return p.isComponent("kubelet") }
		n.signal(syscall.SIGSTOP, isKubelet)
		defer n.signal(syscall.SIGCONT, isKubelet)
	}
	return n.removeContainers(ctx, grace, containers)
}

func (n *Node) removeContainers(ctx context.Context, grace time.Duration, containers []agentapi.Container) error {
	return n.withRuntime(ctx, func(ctx context.Context, c criClient) error {
		return xslices.Parallel(ctx, containers, func(ctx context.Context, container agentapi.Container) error {
			return c.removeContainer(ctx, container, grace)
		})
	})
}

func (n *Node) stopBinary(ctx context.Context, r agentapi.StopBinary) error {
	runsIt := func(p process) bool { return n.runsFile(p.pid, r.Path) }
	if r.Grace > 0 && n.signal(syscall.SIGTERM, runsIt) {
		await(ctx, r.Grace, func() bool { return !slices.ContainsFunc(n.processes(), runsIt) })
	}
	n.signal(syscall.SIGKILL, runsIt)
	return nil
}

// runsFile reports whether a process runs a file, or another hard link to it.
func (n *Node) runsFile(pid int, path string) bool {
	running, runningErr := os.Stat(n.path("/proc", strconv.Itoa(pid), "exe"))
	file, fileErr := os.Stat(n.path(path))
	return runningErr == nil && fileErr == nil && os.SameFile(running, file)
}
