package reset

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/internal/store/etcddb"
	"github.com/kluster-project/kluster/provider"
)

func peerOf(n apiservers.Member) string {
	return netip.AddrPortFrom(n.Addrs[0], kubeadm.EtcdPeerPort).String()
}

// stageEtcd unpacks the checkpoint's etcd data next to the live data on every control plane.
func (r *reset) stageEtcd(ctx context.Context) error {
	if err := r.recordRestores(ctx); err != nil {
		return err
	}
	data, err := r.database(r.goal.saved.image(r.seen.live, r.plan))
	if err != nil {
		return err
	}
	members := xslices.Map(r.target.controlPlanes(), func(n apiservers.Member) string { return n.Name + "=https://" + peerOf(n) })
	// A random etcd cluster token keeps the restored members from talking to the old ones.
	stage := agentapi.StageEtcd{Snapshot: data, Members: strings.Join(members, ","), Token: rand.Text()}
	return xslices.Parallel(ctx, r.target.controlPlanes(), func(ctx context.Context, n apiservers.Member) error {
		return r.target.onNode(ctx, n, agentapi.StepStageEtcd.With(stage))
	})
}

// database returns an etcd snapshot with the given values, which it consumes. Its revision is ahead
// of any that a client has seen, so every watch ends with 410 Gone and the client lists again.
func (r *reset) database(values map[string][]byte) ([]byte, error) {
	db := r.from.db
	db.Entries = slices.DeleteFunc(db.Entries, func(e *etcddb.Entry) bool {
		key, isObject := strings.CutPrefix(e.Key, root)
		if isObject {
			e.Value = values[key]
			delete(values, key)
		}
		return isObject && e.Value == nil
	})
	for key, value := range values { // newer than the checkpoint
		db.Add(root+key, value)
	}
	db.Bump(time.Now())
	db.Renumber()
	return db.Encode()
}

// swapEtcd restarts all control planes on the staged data. The members start one at a time, because
// restored members that start together wait 7 s for each other.
func (r *reset) swapEtcd(ctx context.Context) error {
	// Ignore cancellation, because an interruption could leave a kubelet stopped.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
	defer cancel()
	r.stopped.components.Delete(controllerManager, scheduler) // they restart with the rest
	all := r.target.controlPlanes()
	return xslices.Parallel(ctx, all, func(_ context.Context, n apiservers.Member) error {
		swap := agentapi.SwapEtcd{}
		if i := slices.IndexFunc(all, func(m apiservers.Member) bool { return m.ID == n.ID }); i > 0 {
			swap.After = peerOf(all[i-1])
		}
		return r.target.onNode(ctx, n, agentapi.StepSwapEtcd.With(swap))
	})
}

func (r *reset) waitControlPlanes(ctx context.Context, step status.Step) error {
	conditions := xslices.Map(r.target.controlPlanes(), func(n apiservers.Member) ready.Condition {
		check := func(ctx context.Context) error { return r.target.onNode(ctx, n, agentapi.StepCheckControlPlane) }
		return ready.Condition{Kind: ready.KindAPI, Subject: n.Name, Check: check}
	})
	return ready.Await(ctx, step, conditions...)
}

// timedOut is the exit status of timeout(1). A refused connection has another one.
const timedOut = 124

// checkPeers refuses to repair a control plane whose nodes are cut off from each other. A hard reset would
// take the healthy members down, and then wait for the isolated one until the timeout.
func (r *reset) checkPeers(ctx context.Context) error {
	if r.seen.broken == "" {
		return nil
	}
	all := r.target.controlPlanes()
	return xslices.Parallel(ctx, all[1:], func(ctx context.Context, peer apiservers.Member) error {
		connect := fmt.Sprintf(": </dev/tcp/%s/%d", peer.Addrs[0], kubeadm.EtcdPeerPort)
		err := all[0].Run(ctx, "timeout", "5", "bash", "-c", connect)
		if exit, ok := errors.AsType[*provider.ExecError](err); ok && exit.Code == timedOut {
			return cluster.PreconditionError(fmt.Errorf("%s cannot reach %s", all[0].Name, peer.Name),
				"undo your changes to their network, or run: kluster restart %s", r.target.Name)
		}
		return nil
	})
}
