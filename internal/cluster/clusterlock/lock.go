// Package clusterlock lets one process at a time change a cluster, and detects holders that have died.
package clusterlock

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Name returns the name of a cluster's lock. The lock is a container that never runs, and
// exists only while a process changes the cluster. Container names are unique, so only one process
// can create it.
func Name(cluster string) string { return cluster + "-lock" }

const (
	// LockLabel holds a random ID, so that each process removes only its own lock.
	LockLabel = "io.kluster.lock"
	// LockWorkLabel names the operation that holds the lock, such as "upgrade".
	LockWorkLabel = "io.kluster.lock.work"
)

// After a container name conflict, kluster polls for up to RaceTime to find the other container.
// The container engine reserves a name before the container appears in listings.
const (
	RaceTime = 5 * time.Second
	RacePoll = 50 * time.Millisecond
)

// LockedError reports that another process holds a cluster's lock.
type LockedError struct {
	Cluster string
	Work    changespec.Kind
	By      Holder
	since   time.Time
}

func (e *LockedError) Error() string {
	return fmt.Sprintf(e.Work.Doing+" by %s since %s; nothing was changed", e.Cluster, e.By, e.since.Local().Format(time.TimeOnly))
}

// ExitCode returns failure.CodeHost.
func (e *LockedError) ExitCode() int { return failure.CodeHost }

// Hint suggests waiting for the lock holder, or interrupting it if it is a local process.
func (e *LockedError) Hint() string {
	if e.By.Until.IsZero() {
		return e.By.Wait() + ", or interrupt it: " + e.Work.End
	}
	return e.By.Wait()
}

// ErrLockLost is the cancellation cause of an operation whose lock was removed.
var ErrLockLost = errors.New("lost the cluster lock: the cluster was deleted, or the lease expired while the container engine was unreachable")

// Acquire acquires the cluster's lock and holds it until unlock is called. It takes over the lock if
// the previous holder has died. The returned context is canceled if the lock is lost. On error,
// Lock returns ctx itself and a no-op unlock function.
func Acquire(ctx context.Context, env *cluster.Env, w changespec.Kind, cluster string, nodes []cluster.Node) (locked context.Context, unlock func(), err error) {
	id := rand.Text()
	if err := takeLock(ctx, w, cluster, id, nodes[0]); err != nil {
		return ctx, func() {}, err
	}
	locked, cancel := context.WithCancelCause(ctx)
	release := Hold(ctx, env, provider.Selector{nodespec.LabelCluster: cluster, LockLabel: id}, func() { cancel(ErrLockLost) })
	return locked, func() {
		release()
		Remove(ctx, env, cluster, id)
		cancel(nil)
	}, nil
}

func takeLock(ctx context.Context, w changespec.Kind, clusterName, id string, like cluster.Node) error {
	labels, err := HolderLabels()
	if err != nil {
		return err
	}
	maps.Copy(labels, map[string]string{
		nodespec.LabelCluster: clusterName, nodespec.LabelCreation: like.Labels[nodespec.LabelCreation],
		nodespec.LabelRole: string(nodespec.RoleLock), nodespec.LabelNode: Name(clusterName),
		LockLabel: id, LockWorkLabel: w.Name,
	})
	for began := time.Now(); ; {
		_, err = like.Env.CreateNode(ctx, provider.NodeSpec{Name: Name(clusterName), Image: like.Image, Labels: labels, NoNetwork: true})
		if !errors.Is(err, provider.ErrNameTaken) || time.Since(began) > RaceTime {
			break
		}
		if held, err := Sweep(ctx, like.Env, clusterName); err != nil {
			return err
		} else if held != nil {
			return held
		}
		wait.For(ctx, RacePoll)
	}
	if err == nil {
		return nil
	}
	Remove(ctx, like.Env, clusterName, id) // an interrupted call may still have created the lock
	err = fmt.Errorf("locking cluster %q: %w; nothing was changed", clusterName, err)
	switch {
	case errors.Is(err, provider.ErrNameTaken):
		return cluster.PreconditionError(err, "try again; if container %s does not belong to kluster, rename it", Name(clusterName))
	case errors.Is(err, provider.ErrNotFound):
		return failure.With(err, failure.Hint("the lock container needs the cluster's node image; check that it exists: kluster get images"))
	}
	return err
}

// Remove removes the lock with the given ID. If removal fails, the next kluster command removes
// the lock.
func Remove(ctx context.Context, env *cluster.Env, clusterName, id string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
	defer cancel()
	if err := env.Provider.Remove(ctx, provider.Selector{nodespec.LabelCluster: clusterName, LockLabel: id}); err != nil {
		env.Reporter.Note("could not remove lock %s: %v; the next kluster command will remove it", Name(clusterName), err)
	}
}

// Sweep removes locks whose process has died. It checks the named cluster, or all clusters if
// the name is empty. If a live process holds a lock, the returned LockedError describes it.
func Sweep(ctx context.Context, env *cluster.Env, cluster string) (held *LockedError, err error) {
	locks, err := env.Select(ctx, provider.Selector{nodespec.LabelCluster: cluster, nodespec.LabelRole: string(nodespec.RoleLock)})
	if err != nil {
		return nil, err
	}
	for i, lock := range locks {
		switch now, err := Underway(ctx, locks[i:i+1]); {
		case err != nil:
			return nil, err
		case now != nil:
			held = now
		default:
			name := lock.Labels[nodespec.LabelCluster]
			env.Reporter.Note("removing a stale lock from cluster %q", name)
			if err := env.Provider.Remove(ctx, provider.Selector{nodespec.LabelCluster: name, LockLabel: lock.Labels[LockLabel]}); err != nil {
				return nil, err
			}
		}
	}
	return held, nil
}

// Underway looks for a cluster lock among the given containers. It returns a LockedError if a live
// process holds the lock, and nil otherwise.
func Underway(ctx context.Context, nodes []cluster.Node) (*LockedError, error) {
	lock, ok := xslices.Find(nodes, cluster.Node.IsLock)
	if !ok {
		return nil, nil
	}
	by, err := HolderOf(ctx, lock)
	if by == nil {
		return nil, err
	}
	return &LockedError{Cluster: lock.Labels[nodespec.LabelCluster], Work: changespec.Named(lock.Labels[LockWorkLabel]), By: *by, since: lock.Created}, nil
}
