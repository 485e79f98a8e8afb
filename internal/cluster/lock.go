package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// LockName is the name of a node that is never started: while it is there, somebody
// changes the nodes of a cluster. As with the load balancer of a create, the name is
// the lock, for an engine hands it out once.
func LockName(cluster string) string { return cluster + "-lock" }

const (
	// LockLabel holds a random ID of the change, so that each removes its own lock
	// alone.
	LockLabel = "io.kluster.lock"
	// LockUntilLabel holds when a change has ended whatever became of it, as RFC 3339
	// has it. It counts where nobody can see whether its process runs.
	LockUntilLabel = "io.kluster.lock.until"
	// LockWorkLabel holds the name of the work.
	LockWorkLabel = "io.kluster.lock.work"
	// lockTries bounds how often a lock is tried that somebody else lets go of.
	lockTries = 3
)

// Work is what is done to a cluster's nodes by one process at a time.
type Work struct {
	Name string
	// words say that it is under way, of a cluster's name.
	words string
	// End says what an interruption of it brings.
	End string
	// yields: a delete of the cluster does not wait for it.
	Yields bool
}

// All kinds of work.
var (
	SwapWork     = Work{"swap", "the container runtimes of cluster %q are being swapped", "the node that it is at then gets back what it had", false}
	AddWork      = Work{"add", "nodes are being added to cluster %q", "what it has made is then removed", false}
	RemoveWork   = Work{"remove", "nodes are being removed from cluster %q", "removing the same nodes again goes on with it", false}
	UpgradeWork  = Work{"upgrade", "cluster %q is being upgraded", "the same upgrade again goes on with it", false}
	PortWork     = Work{"port", "ports of the host are being added to or removed from cluster %q", "what it has made is then removed", false}
	SnapshotWork = Work{"snapshot", "cluster %q is being saved", "nothing is saved then", false}
	Works        = slices.AppendSeq([]Work{SwapWork, AddWork, RemoveWork, UpgradeWork, PortWork, SnapshotWork}, maps.Values(LifeWorks))
)

// WorkNamed is the work of that name; an unknown one is a later kluster's.
func WorkNamed(name string) Work {
	if i := slices.IndexFunc(Works, func(w Work) bool { return w.Name == name }); i >= 0 {
		return Works[i]
	}
	return Work{name, "the nodes of cluster %q are being changed", "see what it says then", false}
}

// UnderwayError is a cluster that another process changes: exit code 4.
type UnderwayError struct {
	Cluster      string
	Work         Work
	By           Creator
	Seen         bool // its process runs for certain
	since, until time.Time
}

func (e *UnderwayError) Error() string {
	by := fmt.Sprintf("process %d", e.By.PID)
	if !e.Seen {
		by = "a process that cannot be seen from here"
	}
	return fmt.Sprintf(e.Work.words+" by %s since %s; nothing was changed", e.Cluster, by, e.since.Local().Format(time.TimeOnly))
}

// ExitCode is that of a host that is not ready for this.
func (e *UnderwayError) ExitCode() int { return failure.CodeHost }

// Hint says what to do about it.
func (e *UnderwayError) Hint() string {
	if e.Seen {
		return "wait until it has ended, or interrupt it: " + e.Work.End
	}
	return fmt.Sprintf("wait until it has ended; should it have been killed, it no longer counts from %s on", e.until.Local().Format(time.DateTime))
}

// Lock keeps other changes away from a cluster, and its delete unless the work yields to
// that, until unlock is called. It fails when there is one, and clears away what one that
// died has left. The lock's ID is the change's.
func (m *Manager) Lock(ctx context.Context, w Work, cluster string, nodes []provider.Node, longest time.Duration) (id string, unlock func(), err error) {
	self, err := ThisProcess()
	if err != nil {
		return "", nil, err
	}
	id = rand.Text()
	labels := map[string]string{
		nodespec.LabelCluster: cluster, nodespec.LabelCreation: nodes[0].Labels[nodespec.LabelCreation],
		nodespec.LabelCreator: self.String(), nodespec.LabelRole: string(nodespec.RoleLock), nodespec.LabelNode: LockName(cluster),
		LockLabel: id, LockWorkLabel: w.Name, LockUntilLabel: time.Now().Add(longest).Format(time.RFC3339),
	}
	for range lockTries {
		_, err = m.Provider.CreateNode(ctx, provider.NodeSpec{
			Name: LockName(cluster), Image: nodes[0].Image, Labels: labels, NoNetwork: true,
		})
		if !errors.Is(err, provider.ErrNameTaken) {
			break
		}
		if err := m.clearLock(ctx, cluster); err != nil {
			return "", nil, err
		}
	}
	unlock = func() { m.RemoveLock(ctx, cluster, id) }
	if err == nil {
		return id, unlock, nil
	}
	unlock() // a call that is interrupted may have made it all the same
	err = fmt.Errorf("locking cluster %q against other changes: %w; nothing was changed", cluster, err)
	if errors.Is(err, provider.ErrNotFound) {
		err = failure.With(err, failure.Hint("the lock is made of the nodes' image, which must be in the engine: kluster get images shows what there is"))
	}
	return "", nil, err
}

// RemoveLock lets go of a change's own lock. If that fails, the lock goes when the
// process has ended and somebody wants it.
func (m *Manager) RemoveLock(ctx context.Context, cluster, id string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), RollbackTime)
	defer cancel()
	if err := m.Provider.Remove(ctx, provider.Selector{nodespec.LabelCluster: cluster, LockLabel: id}); err != nil {
		m.Reporter.Note("%s is left, and the next change of the cluster removes it: %v", LockName(cluster), err)
	}
}

// clearLock removes the lock of a change that died. It fails if the change may still be
// under way.
func (m *Manager) clearLock(ctx context.Context, cluster string) error {
	nodes, err := m.Provider.Nodes(ctx, provider.Selector{nodespec.LabelCluster: cluster})
	if err != nil {
		return err
	}
	i := slices.IndexFunc(nodes, isLock)
	if i < 0 {
		return nil // it has just ended, or the name is somebody else's
	}
	now, err := Underway(cluster, nodes)
	if err != nil {
		return err
	}
	if now != nil {
		return now
	}
	m.Reporter.Note("removing the lock of a change of %q that was cut short", cluster)
	return m.Provider.Remove(ctx, provider.Selector{nodespec.LabelCluster: cluster, LockLabel: nodes[i].Labels[LockLabel]})
}

// Underway is the change that holds the lock among the nodes of a cluster, nil if
// there is none or its process has ended.
func Underway(cluster string, nodes []provider.Node) (*UnderwayError, error) {
	i := slices.IndexFunc(nodes, isLock)
	if i < 0 {
		return nil, nil
	}
	self, err := ThisProcess()
	if err != nil {
		return nil, err
	}
	labels := nodes[i].Labels
	by, ok := ParseCreator(labels[nodespec.LabelCreator])
	if !ok || !by.mayHold(self, nodes[i].HeldUntil) {
		return nil, nil
	}
	until, _ := time.Parse(time.RFC3339, labels[LockUntilLabel]) // without it the time is up
	until = cmp.Or(nodes[i].HeldUntil, until)
	seen := by.seenBy(self)
	if !seen && time.Now().After(until) {
		return nil, nil
	}
	return &UnderwayError{
		Cluster: cluster, Work: WorkNamed(labels[LockWorkLabel]), By: by, Seen: seen, since: nodes[i].Created, until: until,
	}, nil
}

func isLock(n provider.Node) bool {
	return n.Labels[nodespec.LabelRole] == string(nodespec.RoleLock)
}

// LifeWorks are the verbs on the life of machines as works that hold the cluster's lock. A
// delete does not heed them: what it removes need not be stopped or waited for.
var LifeWorks = map[string]Work{
	"stop":    {"stop", "machines of cluster %q are being stopped", "what has stopped by then stays so", true},
	"start":   {"start", "machines of cluster %q are being started", "what runs by then stays so", true},
	"restart": {"restart", "machines of cluster %q are being restarted", "what has stopped by then may stay so", true},
	"reboot":  {"reboot", "nodes of cluster %q are being rebooted", "the nodes that have begun go on by themselves", true},
	"pause":   {"pause", "machines of cluster %q are being paused", "what is paused by then stays so", true},
	"resume":  {"resume", "machines of cluster %q go on after a pause", "what goes on by then stays so", true},
}
