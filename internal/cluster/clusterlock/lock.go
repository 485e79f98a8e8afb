// Package clusterlock lets one process at a time change a cluster, and detects holders that have died.
package clusterlock

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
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
	// LockUntilLabel holds the lock's expiry time in RFC 3339 format. It is for older kluster
	// releases, which do not understand leases.
	LockUntilLabel = "io.kluster.lock.until"
	olderLockTime  = time.Hour
)

// After a container name conflict, kluster polls for up to RaceTime to find the other container.
// The container engine reserves a name before the container appears in listings.
const (
	RaceTime = 5 * time.Second
	RacePoll = 50 * time.Millisecond
)

// Work describes an operation that locks the cluster, such as an upgrade or a reset.
type Work struct {
	Name string
	// format is a format string that describes the operation. Its argument is the cluster name.
	format string
	// End tells the user what interrupting the operation does, e.g. "the new nodes are removed".
	End string
	// Yields is true if "kluster delete" may proceed without waiting for the operation.
	Yields bool
}

// The operations that take the lock.
var (
	SwapWork       = Work{"swap", "the container runtimes of cluster %q are being swapped", "the node being swapped reverts to its old runtime", false}
	AddWork        = Work{"add", "nodes are being added to cluster %q", "the new nodes are removed", false}
	RemoveWork     = Work{"remove", "nodes are being removed from cluster %q", "rerunning the command resumes the removal", false}
	UpgradeWork    = Work{"upgrade", "cluster %q is being upgraded", "rerunning the command resumes the upgrade", false}
	PortWork       = Work{"port", "host ports of cluster %q are being changed", "the new ports are removed", false}
	SnapshotWork   = Work{"snapshot", "cluster %q is being saved", "nothing is saved", false}
	CertsWork      = Work{"certs", "the certificates of cluster %q are being renewed", "rerunning the command renews the remaining certificates", false}
	CheckpointWork = Work{"checkpoint", "a checkpoint of cluster %q is being saved", "nothing is saved", false}
	ResetWork      = Work{"reset", "cluster %q is being reset", "rerunning the command completes the reset", false}
	RecycleWork    = Work{"recycle", "cluster %q is being reset by its pool", "the next lease completes the reset", true}
	ComponentWork  = Work{"component", "components of cluster %q are being replaced", "the node being changed is rolled back", false}
	DebugWork      = Work{"debug", "cluster %q is being debugged", "the debugger detaches", true}
	Works          = slices.AppendSeq([]Work{SwapWork, AddWork, RemoveWork, UpgradeWork, PortWork, SnapshotWork, CertsWork, CheckpointWork, ResetWork, RecycleWork, ComponentWork, DebugWork}, maps.Values(LifecycleWorks))
)

// LifecycleWorks maps names such as "stop" and "start" to lifecycle operations. Deleting a cluster
// does not wait for these operations.
var LifecycleWorks = map[string]Work{
	"stop":    {"stop", "machines of cluster %q are being stopped", "stopped machines stay stopped", true},
	"start":   {"start", "machines of cluster %q are being started", "started machines keep running", true},
	"restart": {"restart", "machines of cluster %q are being restarted", "stopped machines may stay stopped", true},
	"reboot":  {"reboot", "nodes of cluster %q are being rebooted", "a reboot that has begun continues", true},
	"pause":   {"pause", "machines of cluster %q are being paused", "paused machines stay paused", true},
	"resume":  {"resume", "machines of cluster %q are being resumed", "resumed machines keep running", true},
}

// WorkNamed returns the description of the named operation, such as "swap". An unknown name, which
// may come from a newer kluster release, gets a generic description.
func WorkNamed(name string) Work {
	if i := slices.IndexFunc(Works, func(w Work) bool { return w.Name == name }); i >= 0 {
		return Works[i]
	}
	return Work{name, "cluster %q is being changed", "it reports any unfinished changes", false}
}

// LockedError reports that another process holds a cluster's lock.
type LockedError struct {
	Cluster string
	Work    Work
	By      Holder
	since   time.Time
}

func (e *LockedError) Error() string {
	return fmt.Sprintf(e.Work.format+" by %s since %s; nothing was changed", e.Cluster, e.By, e.since.Local().Format(time.TimeOnly))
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
func Acquire(ctx context.Context, env *cluster.Env, w Work, cluster string, nodes []provider.Node) (locked context.Context, unlock func(), err error) {
	id := rand.Text()
	if err := takeLock(ctx, env, w, cluster, id, nodes[0]); err != nil {
		return ctx, func() {}, err
	}
	locked, cancel := context.WithCancelCause(ctx)
	release := Hold(ctx, env.Provider, provider.Selector{nodespec.LabelCluster: cluster, LockLabel: id}, func() { cancel(ErrLockLost) })
	return locked, func() {
		release()
		Remove(ctx, env, cluster, id)
		cancel(nil)
	}, nil
}

func takeLock(ctx context.Context, env *cluster.Env, w Work, clusterName, id string, like provider.Node) error {
	labels, err := HolderLabels()
	if err != nil {
		return err
	}
	maps.Copy(labels, map[string]string{
		nodespec.LabelCluster: clusterName, nodespec.LabelCreation: like.Labels[nodespec.LabelCreation],
		nodespec.LabelRole: string(nodespec.RoleLock), nodespec.LabelNode: Name(clusterName),
		LockLabel: id, LockWorkLabel: w.Name, LockUntilLabel: time.Now().Add(olderLockTime).Format(time.RFC3339),
	})
	for began := time.Now(); ; {
		_, err = env.Provider.CreateNode(ctx, provider.NodeSpec{Name: Name(clusterName), Image: like.Image, Labels: labels, NoNetwork: true})
		if !errors.Is(err, provider.ErrNameTaken) || time.Since(began) > RaceTime {
			break
		}
		if held, err := Sweep(ctx, env, clusterName); err != nil {
			return err
		} else if held != nil {
			return held
		}
		wait.For(ctx, RacePoll)
	}
	if err == nil {
		return nil
	}
	Remove(ctx, env, clusterName, id) // an interrupted call may still have created the lock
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
	locks, err := env.Provider.Nodes(ctx, provider.Selector{nodespec.LabelCluster: cluster, nodespec.LabelRole: string(nodespec.RoleLock)})
	if err != nil {
		return nil, err
	}
	for i, lock := range locks {
		switch now, err := Underway(ctx, env.Provider, locks[i:i+1]); {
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
func Underway(ctx context.Context, p provider.Provider, nodes []provider.Node) (*LockedError, error) {
	lock, ok := xslices.Find(nodes, cluster.IsLock)
	if !ok {
		return nil, nil
	}
	by, err := HolderOf(ctx, p, lock)
	if by == nil {
		return nil, err
	}
	return &LockedError{Cluster: lock.Labels[nodespec.LabelCluster], Work: WorkNamed(lock.Labels[LockWorkLabel]), By: *by, since: lock.Created}, nil
}
