package create

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// roleNeed maps each role to the number of bytes that a node writes before it is Ready. etcd alone
// preallocates 128 MB.
var roleNeed = map[nodespec.Role]int64{nodespec.RoleControlPlane: 200e6, nodespec.RoleWorker: 50e6}

// diskNeed returns the number of bytes that all nodes need together.
func diskNeed(cfg *clusterconfig.Cluster) (need int64) {
	for _, n := range cfg.Nodes {
		need += roleNeed[n.Role]
	}
	return need
}

// checkDisk checks for enough free disk space, because a full disk causes obscure node failures.
func checkDisk(cfg *clusterconfig.Cluster, host provider.Host) error {
	need, free := diskNeed(cfg), host.DataFree
	if free == 0 || free >= need { // 0 means unknown
		return nil
	}
	return failure.With(fmt.Errorf("%w: %s free in %s, but this cluster needs %s", provider.ErrNoSpace, status.Size(free), host.DataRoot, status.Size(need)),
		failure.Exit(failure.CodeHost), failure.Hint("free up disk space (%s removes unused images), or create fewer nodes", host.Prune))
}

const (
	// diskFullThreshold is the free space, in bytes, below which the disk counts as full. etcd
	// needs four times this amount for each new WAL file.
	diskFullThreshold = 16e6
	diskPollInterval  = 2 * time.Second
)

// diskFullError returns an error if the engine's disk is full.
func diskFullError(cfg *clusterconfig.Cluster, host provider.Host) error {
	if host.DataFree == 0 || host.DataFree >= diskFullThreshold { // 0 means unknown
		return nil
	}
	return failure.With(fmt.Errorf("%w: %s free in %s", provider.ErrNoSpace, status.Size(host.DataFree), host.DataRoot),
		failure.Exit(failure.CodeHost), diskSpaceHint(cfg, host))
}

func diskSpaceHint(cfg *clusterconfig.Cluster, host provider.Host) failure.Option {
	return failure.Hint("free up disk space in %s (%s removes unused images); this cluster needs %s", host.DataRoot, host.Prune, status.Size(diskNeed(cfg)))
}

// watchDisk returns an error when the engine's disk fills up, or nil when ctx is done. Nodes do not
// exit on a full disk; they just never become ready, and their logs rarely show why.
func watchDisk(ctx context.Context, env *cluster.Env, cfg *clusterconfig.Cluster) error {
	for wait.For(ctx, diskPollInterval) {
		host, err := env.Provider.Host(ctx)
		if err != nil {
			continue // if the container engine is down, the running step reports it
		}
		if err := diskFullError(cfg, host); err != nil {
			return err
		}
	}
	return nil
}

// withDiskFull adds a "disk full" cause and hint to err if the container engine's disk is full,
// unless err already has them.
func withDiskFull(ctx context.Context, env *cluster.Env, cfg *clusterconfig.Cluster, err error) error {
	full := errors.Is(err, provider.ErrNoSpace)
	if full && failure.Code(err) == failure.CodeHost {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.InspectTimeout)
	defer cancel()
	host, herr := env.Provider.Host(ctx)
	if herr != nil {
		return err
	}
	if full {
		return failure.With(err, failure.Exit(failure.CodeHost), diskSpaceHint(cfg, host))
	}
	if diskErr := diskFullError(cfg, host); diskErr != nil {
		return fmt.Errorf("%w: %w", diskErr, err)
	}
	return err
}
