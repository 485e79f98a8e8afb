package requests

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/gofrs/flock"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// This file replaces etcd's data for a hard reset.

// stagedDir is in etcd's data directory.
const stagedDir = "restored"

// restoreTools match the tools in the preloaded etcd image, best first. Old images have only etcdctl.
var restoreTools = []string{
	nodespec.StoreDir + "/*/*/*/diff/usr/local/bin/etcdutl", nodespec.StoreDir + "/*/*/*/*/fs/usr/local/bin/etcdutl",
	nodespec.StoreDir + "/*/*/*/diff/usr/local/bin/etcdctl", nodespec.StoreDir + "/*/*/*/*/fs/usr/local/bin/etcdctl",
}

// etcdFlag returns the value of a flag in etcd's manifest, or "".
func (c controlPlane) etcdFlag(name string) string {
	_, rest, _ := strings.Cut(c.text(manifestsDir, "etcd.yaml"), "--"+name+"=")
	value, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(value)
}

// lockData returns etcd's data directory. It waits for the requests of a killed reset, which run to
// their end.
func (c controlPlane) lockData() (dir string, lock *flock.Flock, err error) {
	dir = c.etcdFlag("data-dir")
	if dir == "" {
		return "", nil, errors.New("etcd's manifest names no data directory")
	}
	lock = flock.New(c.path("/run/kluster-reset.lock"))
	return dir, lock, lock.Lock()
}

func (c controlPlane) stageEtcd(ctx context.Context, r agentapi.StageEtcd) error {
	tools := c.glob(restoreTools...)
	if len(tools) == 0 {
		return errors.New("the node image has no etcdutl")
	}
	dir, lock, err := c.lockData()
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := os.RemoveAll(c.path(dir, stagedDir)); err != nil {
		return err
	}
	file := c.path(dir, "snapshot.db")
	defer os.Remove(file)
	if err := os.WriteFile(file, r.Snapshot, 0o600); err != nil {
		return err
	}
	_, err = c.Run(ctx, c.path(tools[0]), "snapshot", "restore", file, "--data-dir", c.path(dir, stagedDir),
		"--name", c.etcdFlag("name"), "--initial-advertise-peer-urls", c.etcdFlag("initial-advertise-peer-urls"),
		"--initial-cluster", r.Members, "--initial-cluster-token", r.Token)
	return err
}

// swapEtcd restarts the kubelet too, so that it starts the containers without a back-off.
func (c controlPlane) swapEtcd(ctx context.Context, r agentapi.SwapEtcd) (err error) {
	ctx = context.WithoutCancel(ctx) // never leave the kubelet stopped
	dir, lock, err := c.lockData()
	if err != nil {
		return err
	}
	defer lock.Close()
	if !c.exists(dir, stagedDir, "member") {
		return errors.New("no etcd data is staged")
	}
	defer func() { err = errors.Join(err, c.systemctl(ctx, "start", "kubelet")) }()
	if err := c.stopAll(ctx); err != nil {
		return err
	}
	if err := os.RemoveAll(c.path(dir, "member")); err != nil {
		return err
	}
	if err := os.Rename(c.path(dir, stagedDir, "member"), c.path(dir, "member")); err != nil {
		return err
	}
	if r.After != "" { // the order only saves time
		bounded, cancel := context.WithTimeout(ctx, 30*time.Second)
		defer cancel()
		_, _ = c.Run(bounded, nodespec.NodeBinary, "await", "tls", r.After)
	}
	return os.RemoveAll(c.path(dir, stagedDir))
}

// stopAll ends the kubelet, the control plane and the suspended pods.
func (c controlPlane) stopAll(ctx context.Context) error {
	_ = c.systemctl(ctx, "kill", "--signal", "KILL", "kubelet") // it may not be running
	if err := c.systemctl(ctx, "stop", "kubelet"); err != nil {
		return err
	}
	suspended := podControl(c).suspended()
	mustEnd := func(p process) bool {
		return p.isComponent("etcd", apiServer, agentapi.ControllerManager, agentapi.Scheduler) || slices.Contains(suspended, p.pod)
	}
	if !await(ctx, cleanupTimeout, func() bool { return !c.signal(syscall.SIGKILL, mustEnd) }) {
		return errors.New("the control plane still has processes after a minute")
	}
	// A starting kubelet waits for seconds on each container that is only half removed.
	c.removeSandboxes(ctx, suspended)
	return nil
}
