package clusterlock

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Some containers, such as locks and the load balancer of a half-created cluster, become stale when
// the process that created them dies. That process may be on another host or in another PID
// namespace, so it proves that it is alive by renewing a lease. The first expiry time is stored in
// a label. Labels are immutable, so renewals go to a file in the container.
const (
	// HolderLabel identifies the process's user and host, as USER@HOST.
	HolderLabel = "io.kluster.holder"
	// LeaseLabel holds the lease's initial expiry time, in RFC 3339 format.
	LeaseLabel = "io.kluster.lease"
	leaseFile  = "/.kluster-lease"

	// LeaseTime is the lease duration. It allows for clock skew and two failed renewals.
	LeaseTime = time.Minute
	// RenewEvery is how often a holder renews its lease.
	RenewEvery = 15 * time.Second
)

// Holder is the running kluster process that owns a cluster lock or another leased container.
type Holder struct {
	Name string // USER@HOST
	PID  int
	// Until is when the lease expires. It is zero for a local process, which is checked by PID.
	Until time.Time
}

func (h Holder) String() string {
	return fmt.Sprintf("process %d of %s", h.PID, h.Name)
}

// Wait returns the hint to show when the holder blocks another command.
func (h Holder) Wait() string {
	if h.Until.IsZero() {
		return "wait until it finishes"
	}
	return fmt.Sprintf("wait until it finishes; if it was killed, its lease expires at %s", h.Until.Local().Format(time.TimeOnly))
}

// HolderLabels returns the labels that mark a container as held by this process. Use Hold to renew
// the lease.
func HolderLabels() (map[string]string, error) {
	self, err := ThisProcess()
	if err != nil {
		return nil, err
	}
	return map[string]string{nodespec.LabelCreator: self.String(), HolderLabel: UserAtHost(), LeaseLabel: expiry()}, nil
}

// UserAtHost returns this process's Holder.Name.
func UserAtHost() string {
	name, _ := os.Hostname() // an unknown name is left out
	if me, err := user.Current(); err == nil {
		return me.Username + "@" + name
	}
	return name
}

func expiry() string { return time.Now().Add(LeaseTime).UTC().Format(time.RFC3339) }

// HolderOf returns the process that holds a container, or nil if the process has exited or its
// lease has expired.
func HolderOf(ctx context.Context, n cluster.Node) (*Holder, error) {
	self, err := ThisProcess()
	if err != nil {
		return nil, err
	}
	by, ok := ParseCreator(n.Labels[nodespec.LabelCreator])
	if !ok {
		return nil, nil
	}
	h := &Holder{Name: n.Labels[HolderLabel], PID: by.PID}
	if self.Sees(by) {
		if !by.Runs() {
			return nil, nil
		}
		return h, nil
	}
	h.Until, err = leaseOf(ctx, n)
	if err != nil || time.Now().After(h.Until) {
		return nil, err
	}
	return h, nil
}

func leaseOf(ctx context.Context, n cluster.Node) (time.Time, error) {
	if !n.HeldUntil.IsZero() { // the provider renews this lease
		return n.HeldUntil, nil
	}
	until, err := time.Parse(time.RFC3339, n.Labels[LeaseLabel])
	if err != nil {
		return time.Time{}, nil // without a lease, it has expired
	}
	renewal, err := n.ReadFile(ctx, leaseFile)
	if err != nil && !errors.Is(err, provider.ErrNotFound) {
		return until, fmt.Errorf("reading the lease of %s: %w", n.Name, err)
	}
	// A file that is older than the label came with the container's image.
	if renewed, err := time.Parse(time.RFC3339, string(renewal)); err == nil && renewed.After(until) {
		return renewed, nil
	}
	return until, nil
}

// Hold renews the leases of the containers that match sel until release is called. Renewal
// continues after ctx is canceled, because a rollback also needs the leases. If no container
// matches, Hold calls the optional callback lost().
func Hold(ctx context.Context, env *cluster.Env, sel provider.Selector, lost func()) (release func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for wait.For(ctx, RenewEvery) {
			if renew(ctx, env, sel) && lost != nil {
				lost()
			}
		}
	})
	return func() {
		cancel()
		renewing.Wait()
	}
}

// renew extends the leases of the containers that match sel. gone is true if none match. Errors are
// ignored, because renew is called periodically.
func renew(ctx context.Context, env *cluster.Env, sel provider.Selector) (gone bool) {
	ctx, cancel := context.WithTimeout(ctx, LeaseTime)
	defer cancel()
	nodes, err := env.Select(ctx, sel)
	for _, n := range nodes {
		if n.HeldUntil.IsZero() {
			_ = n.PutFiles(ctx, nodespec.File{Path: leaseFile, Mode: 0o644, Data: []byte(expiry())})
		}
	}
	return err == nil && len(nodes) == 0
}
