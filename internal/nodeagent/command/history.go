package command

import (
	"context"
	"log/slog"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/nodeagent/etcd"
	"github.com/kluster-project/kluster/internal/nodeagent/kube"
	"github.com/kluster-project/kluster/internal/nodeagent/recorder"
	"github.com/kluster-project/kluster/internal/nodeagent/requests"
	"github.com/kluster-project/kluster/internal/spec/history"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

var logDirs = recorder.LogDirs{Pods: "/var/log/pods", Docker: "/var/lib/docker"}

// recordHistory keeps the node's history until ctx is done.
func recordHistory(ctx context.Context, log *slog.Logger, node nodespec.Node) {
	store, err := recorder.Open(history.Dir, recorder.DefaultLimits, log)
	if err != nil {
		log.Warn("the node keeps no history", "error", err)
		return
	}
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() {
		if err := store.KeepLogs(ctx, logDirs); err != nil {
			log.Warn("the logs of deleted pods are not kept", "error", err)
		}
	})
	running.Go(func() {
		if err := store.RecordBlocked(ctx); ctx.Err() == nil {
			log.Warn("packets that network policies drop are not recorded", "error", err)
		}
	})
	if node.Role == nodespec.RoleControlPlane && len(node.Addrs) > 0 {
		connect := func(ctx context.Context) (*clientv3.Client, error) { return etcd.Connect(ctx, node.Addrs[0]) }
		running.Go(func() { store.RecordDeleted(ctx, connect) })
		running.Go(func() { store.RecordSecrets(ctx, connect) })
	}
	if client, err := kube.Client(ctx, nodespec.KubeletConf, corev1.SchemeGroupVersion, log); err == nil {
		running.Go(func() { requests.RecordInitRuns(ctx, podsOf(client, node), log) })
		store.RecordExits(ctx, podsOf(client, node))
	}
}
