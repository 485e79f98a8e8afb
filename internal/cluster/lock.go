package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/wait"
	"github.com/kluster-project/kluster/provider"
)

// LockName is the name of a container that never runs and exists while a process changes the
// cluster. The engine assigns names atomically, so the name is the lock.
func LockName(cluster string) string { return cluster + "-lock" }

const (
	// LockLabel holds a random ID, so that each process removes only its own lock.
	LockLabel = "io.kluster.lock"
	// LockWorkLabel holds the name of the work.
	LockWorkLabel = "io.kluster.lock.work"
	// LockUntilLabel holds the expiry that releases without leases use, in RFC 3339.
	LockUntilLabel = "io.kluster.lock.until"
	olderLockTime  = time.Hour
)

// The engine reserves a container's name before it lists the container. The loser of a race
// waits this long to learn who won.
const raceTime, racePoll = 5 * time.Second, 50 * time.Millisecond

// Work is a change that only one process at a time makes to a cluster.
type Work struct {
	Name string
	// words is a format for the cluster's name.
	words string
	// End says what happens if the work is interrupted.
	End string
	// Yields is set if delete does not wait for the work.
	Yields bool
}

// All kinds of work.
var (
	SwapWork     = Work{"swap", "the container runtimes of cluster %q are being swapped", "the current node gets its old runtime back", false}
	AddWork      = Work{"add", "nodes are being added to cluster %q", "the new nodes are removed", false}
	RemoveWork   = Work{"remove", "nodes are being removed from cluster %q", "the same command continues the removal", false}
	UpgradeWork  = Work{"upgrade", "cluster %q is being upgraded", "the same command continues the upgrade", false}
	PortWork     = Work{"port", "host ports of cluster %q are being changed", "the new ports are removed", false}
	SnapshotWork = Work{"snapshot", "cluster %q is being saved", "nothing is saved", false}
	CertsWork    = Work{"certs", "the certificates of cluster %q are being renewed", "the same command renews the rest", false}
	Works        = slices.AppendSeq([]Work{SwapWork, AddWork, RemoveWork, UpgradeWork, PortWork, SnapshotWork, CertsWork}, maps.Values(LifeWorks))
)

// LifeWorks stop and start machines. Delete does not wait for them.
var LifeWorks = map[string]Work{
	"stop":    {"stop", "machines of cluster %q are being stopped", "stopped machines stay stopped", true},
	"start":   {"start", "machines of cluster %q are being started", "started machines keep running", true},
	"restart": {"restart", "machines of cluster %q are being restarted", "stopped machines may stay stopped", true},
	"reboot":  {"reboot", "nodes of cluster %q are being rebooted", "a reboot that has begun continues", true},
	"pause":   {"pause", "machines of cluster %q are being paused", "paused machines stay paused", true},
	"resume":  {"resume", "machines of cluster %q are being resumed", "resumed machines keep running", true},
}

// WorkNamed returns the work of that name. An unknown name comes from a newer kluster.
func WorkNamed(name string) Work {
	if i := slices.IndexFunc(Works, func(w Work) bool { return w.Name == name }); i >= 0 {
		return Works[i]
	}
	return Work{name, "cluster %q is being changed", "it reports what it leaves", false}
}

// UnderwayError reports that another process holds a cluster's lock.
type UnderwayError struct {
	Cluster string
	Work    Work
	By      Holder
	since   time.Time
}

func (e *UnderwayError) Error() string {
	return fmt.Sprintf(e.Work.words+" by %s since %s; nothing was changed", e.Cluster, e.By, e.since.Local().Format(time.TimeOnly))
}

// ExitCode implements the convention of package failure.
func (e *UnderwayError) ExitCode() int { return failure.CodeHost }

// Hint implements the convention of package failure.
func (e *UnderwayError) Hint() string {
	if e.By.Until.IsZero() {
		return e.By.Wait() + ", or interrupt it: " + e.Work.End
	}
	return e.By.Wait()
}

// ErrLockLost cancels a change whose lock was removed.
var ErrLockLost = errors.New("the cluster's lock was lost: the cluster was deleted, or the lease expired while this process could not reach the container engine")

// Lock keeps other changes away from a cluster until unlock is called, and replaces a dead
// process's lock. The returned context is canceled if the lock is lost. After an error it is ctx,
// and unlock does nothing.
func (m *Manager) Lock(ctx context.Context, w Work, cluster string, nodes []provider.Node) (locked context.Context, unlock func(), err error) {
	id := rand.Text()
	if err := m.takeLock(ctx, w, cluster, id, nodes[0]); err != nil {
		return ctx, func() {}, err
	}
	locked, cancel := context.WithCancelCause(ctx)
	release := m.Hold(ctx, provider.Selector{nodespec.LabelCluster: cluster, LockLabel: id}, func() { cancel(ErrLockLost) })
	return locked, func() {
		release()
		m.RemoveLock(ctx, cluster, id)
		cancel(nil)
	}, nil
}

func (m *Manager) takeLock(ctx context.Context, w Work, cluster, id string, like provider.Node) error {
	labels, err := HolderLabels()
	if err != nil {
		return err
	}
	maps.Copy(labels, map[string]string{
		nodespec.LabelCluster: cluster, nodespec.LabelCreation: like.Labels[nodespec.LabelCreation],
		nodespec.LabelRole: string(nodespec.RoleLock), nodespec.LabelNode: LockName(cluster),
		LockLabel: id, LockWorkLabel: w.Name, LockUntilLabel: time.Now().Add(olderLockTime).Format(time.RFC3339),
	})
	for began := time.Now(); ; {
		_, err = m.Provider.CreateNode(ctx, provider.NodeSpec{Name: LockName(cluster), Image: like.Image, Labels: labels, NoNetwork: true})
		if !errors.Is(err, provider.ErrNameTaken) || time.Since(began) > raceTime {
			break
		}
		if err := m.clearLock(ctx, cluster); err != nil {
			return err
		}
		wait.For(ctx, racePoll)
	}
	if err == nil {
		return nil
	}
	m.RemoveLock(ctx, cluster, id) // an interrupted call may have created it
	err = fmt.Errorf("locking cluster %q: %w; nothing was changed", cluster, err)
	switch {
	case errors.Is(err, provider.ErrNameTaken):
		return UnfitError(err, "try again; if the container %s is not kluster's, rename it", LockName(cluster))
	case errors.Is(err, provider.ErrNotFound):
		return failure.With(err, failure.Hint("the lock needs the nodes' image: kluster get images lists the existing ones"))
	}
	return err
}

// RemoveLock removes the lock with this ID. If that fails, the next command removes it.
func (m *Manager) RemoveLock(ctx context.Context, cluster, id string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), RollbackTime)
	defer cancel()
	if err := m.Provider.Remove(ctx, provider.Selector{nodespec.LabelCluster: cluster, LockLabel: id}); err != nil {
		m.Reporter.Note("could not remove %s; the next command will: %v", LockName(cluster), err)
	}
}

// clearLock removes a dead process's lock, and fails if a live one holds it.
func (m *Manager) clearLock(ctx context.Context, cluster string) error {
	held, err := m.SweepLocks(ctx, cluster)
	if held != nil {
		return held
	}
	return err
}

// SweepLocks removes the locks of dead processes from a cluster, or from all if cluster is "". It
// returns one that is still held, if any.
func (m *Manager) SweepLocks(ctx context.Context, cluster string) (held *UnderwayError, err error) {
	locks, err := m.Provider.Nodes(ctx, provider.Selector{nodespec.LabelCluster: cluster, nodespec.LabelRole: string(nodespec.RoleLock)})
	if err != nil {
		return nil, err
	}
	for i, lock := range locks {
		switch now, err := m.Underway(ctx, locks[i:i+1]); {
		case err != nil:
			return nil, err
		case now != nil:
			held = now
		default:
			name := lock.Labels[nodespec.LabelCluster]
			m.Reporter.Note("removing the lock that a killed command left on cluster %q", name)
			if err := m.Provider.Remove(ctx, provider.Selector{nodespec.LabelCluster: name, LockLabel: lock.Labels[LockLabel]}); err != nil {
				return nil, err
			}
		}
	}
	return held, nil
}

// Underway returns the change that holds the lock among a cluster's containers, or nil.
func (m *Manager) Underway(ctx context.Context, nodes []provider.Node) (*UnderwayError, error) {
	i := slices.IndexFunc(nodes, isLock)
	if i < 0 {
		return nil, nil
	}
	lock := nodes[i]
	by, err := m.HolderOf(ctx, lock)
	if by == nil {
		return nil, err
	}
	return &UnderwayError{Cluster: lock.Labels[nodespec.LabelCluster], Work: WorkNamed(lock.Labels[LockWorkLabel]), By: *by, since: lock.Created}, nil
}

func isLock(n provider.Node) bool {
	return n.Labels[nodespec.LabelRole] == string(nodespec.RoleLock)
}
