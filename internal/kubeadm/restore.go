package kubeadm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/nodespec"
)

// EtcdSnapshotFile is what the etcd of a restored control plane begins with. It lies on a volume.
const EtcdSnapshotFile = "/var/lib/kubelet/etcd-snapshot.db"

// VolumesRestoredFile appears on control planes when all nodes have their saved volumes.
const VolumesRestoredFile = "/etc/kluster/volumes-restored"

// restoreScript runs etcdutl out of the preloaded image of etcd; old images have only etcdctl.
const restoreScript = `for tool in ` + nodespec.StoreDir + `/*/*/*/{diff,*/fs}/usr/local/bin/etcd{utl,ctl}; do
  [ -x "$tool" ] || continue
  "$tool" snapshot restore "$@" && rm "$1"
  exit
done
echo "the node image has no etcdutl" >&2; exit 1`

// restoreEtcd are the commands that make a node's member of a new etcd from the snapshot.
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
	// A member with data compares it with each peer's before it answers any. Those that start
	// together wait 7 s for each other, so they start in turn.
	if i := slices.IndexFunc(r.controls, func(n config.Node) bool { return n.Name == node }); i > 0 {
		commands = append(commands, []string{"kluster-node", "await", "tls", strings.TrimPrefix(r.etcdPeer(r.controls[i-1].Name), "https://")})
	}
	return commands
}
