package command

import (
	"context"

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

// recordHistory starts the jobs that keep the node's history, and records the exits of containers itself.
func recordHistory(ctx context.Context, j *jobs, node nodespec.Node) error {
	store, err := recorder.Open(history.Dir, recorder.DefaultLimits, j.log)
	if err != nil {
		return err
	}
	j.start(ctx, "keep the logs of deleted pods", func(ctx context.Context) error { return store.KeepLogs(ctx, logDirs) })
	j.start(ctx, "record dropped packets", store.RecordBlocked)
	if node.Role == nodespec.RoleControlPlane && len(node.Addrs) > 0 {
		connect := func(ctx context.Context) (*clientv3.Client, error) { return etcd.Connect(ctx, node.Addrs[0]) }
		j.start(ctx, "record deleted objects", infallible(func(ctx context.Context) { store.RecordDeleted(ctx, connect) }))
		j.start(ctx, "record Secrets", infallible(func(ctx context.Context) { store.RecordSecrets(ctx, connect) }))
	}

	client, err := kube.Client(ctx, nodespec.KubeletConf, corev1.SchemeGroupVersion, j.log)
	if err != nil {
		return err
	}
	j.start(ctx, "record init containers", infallible(func(ctx context.Context) { requests.RecordInitRuns(ctx, podsOf(client, node), j.log) }))
	store.RecordExits(ctx, podsOf(client, node))
	return nil
}
