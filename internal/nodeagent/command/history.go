package command

import (
	"context"
	"log/slog"
	"net/http"
	"net/netip"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/pki"
	"github.com/kluster-project/kluster/internal/logs/history"
	"github.com/kluster-project/kluster/internal/nodeagent/kube"
	"github.com/kluster-project/kluster/internal/nodeagent/recorder"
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
	if node.Role == nodespec.RoleControlPlane && len(node.Addrs) > 0 {
		etcd := recorder.Etcd{
			URL:    "https://" + netip.AddrPortFrom(node.Addrs[0], nodespec.EtcdPort).String(),
			Client: func() (*http.Client, error) { return recorder.EtcdClient(pki.Dir + "/etcd") },
		}
		running.Go(func() { store.RecordDeleted(ctx, etcd) })
	}
	if client, err := kube.Client(ctx, nodespec.KubeletConf, corev1.SchemeGroupVersion, log); err == nil {
		store.RecordExits(ctx, podsOf(client, node))
	}
}
