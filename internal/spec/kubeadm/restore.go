package kubeadm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// EtcdSnapshotFile is the etcd snapshot to restore. It is on the control plane node's volume.
const EtcdSnapshotFile = "/var/lib/kubelet/etcd-snapshot.db"

// VolumesRestoredFile is created on control plane nodes once the volumes of all nodes are restored.
const VolumesRestoredFile = "/etc/kluster/volumes-restored"

// restoreScript runs etcdutl from the preloaded etcd image. For old images, it runs etcdctl
// instead.
const restoreScript = `for tool in ` + nodespec.StoreDir + `/*/*/*/{diff,*/fs}/usr/local/bin/etcd{utl,ctl}; do
  [ -x "$tool" ] || continue
  "$tool" snapshot restore "$@" && rm "$1"
  exit
done
echo "the node image has no etcdutl" >&2; exit 1`

// restoreEtcd returns the commands that restore a node's etcd member from the snapshot.
func (r *renderer) restoreEtcd(node string) [][]string {
	commands := [][]string{{
		"bash", "-c", restoreScript, "restore-etcd", EtcdSnapshotFile,
		"--data-dir", cmp.Or(str(child(child(r.cluster, "etcd"), "local"), "dataDir"), "/var/lib/etcd"),
		"--name", node, "--initial-advertise-peer-urls", r.etcdPeer(node),
		"--initial-cluster", r.etcdMembers(), "--initial-cluster-token", r.in.EtcdToken,
	}}
	if r.in.AwaitsVolumes {
		commands = append(commands, []string{"kluster-node", "await", "file", VolumesRestoredFile})
	}
	// Start the etcd members one at a time. A restored member compares its data with every peer
	// before serving requests, so members that start together wait 7 s for each other.
	if i := slices.IndexFunc(r.controlPlanes, func(n clusterconfig.Node) bool { return n.Name == node }); i > 0 {
		commands = append(commands, []string{"kluster-node", "await", "tls", strings.TrimPrefix(r.etcdPeer(r.controlPlanes[i-1].Name), "https://")})
	}
	return commands
}
