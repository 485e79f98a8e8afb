package kubeadm

import (
	"cmp"

	"github.com/kluster-project/kluster/internal/nodespec"
)

// EtcdSnapshotFile is what the etcd of a restored control plane begins with. It lies on a volume.
const EtcdSnapshotFile = "/var/lib/kubelet/etcd-snapshot.db"

// restoreScript runs etcdutl out of the preloaded image of etcd; old images have only etcdctl.
const restoreScript = `for tool in ` + nodespec.StoreDir + `/*/*/*/{diff,*/fs}/usr/local/bin/etcd{utl,ctl}; do
  [ -x "$tool" ] || continue
  "$tool" snapshot restore "$@" && rm "$1"
  exit
done
echo "the node image has no etcdutl" >&2; exit 1`

// restoreEtcd is the command that makes a node's member of a new etcd from the snapshot.
func (r *renderer) restoreEtcd(node string) []string {
	return []string{
		"bash", "-c", restoreScript, "restore-etcd", EtcdSnapshotFile,
		"--data-dir", cmp.Or(str(child(child(r.cluster, "etcd"), "local"), "dataDir"), "/var/lib/etcd"),
		"--name", node, "--initial-advertise-peer-urls", r.etcdPeer(node),
		"--initial-cluster", r.etcdMembers(), "--initial-cluster-token", r.in.EtcdToken,
	}
}
