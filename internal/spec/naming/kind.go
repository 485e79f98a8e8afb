package naming

import (
	"fmt"
	"net/netip"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// These are the container labels that kind sets. kind's Go library and other tools use them to find
// nodes.
const (
	KindClusterLabel = "io.x-k8s.kind.cluster"
	kindRoleLabel    = "io.x-k8s.kind.role"
)

// kindBalancer is kind's role and name suffix for a load balancer.
const kindBalancer = "external-load-balancer"

// kindNode returns kind's name for a node. The first node of each role has no number.
func kindNode(cluster string, role nodespec.Role, number int) string {
	if number == 1 {
		return fmt.Sprintf("%s-%s", cluster, role)
	}
	return fmt.Sprintf("%s-%s%d", cluster, role, number)
}

func kindLabels(cluster string, role nodespec.Role) map[string]string {
	name := string(role)
	if role == nodespec.RoleLoadBalancer {
		name = kindBalancer
	}
	return map[string]string{KindClusterLabel: cluster, kindRoleLabel: name}
}

// containerdWrapper precedes containerd on the PATH. Before v0.32, kind's Go library loads images
// only if "containerd config dump" prints version 2 or 3. The one setting that it reads is the same
// in version 4.
const containerdWrapper = `#!/bin/sh
# Reports configuration version 3 to kind's Go library. The service runs containerd directly.
if [ "$*" != "config dump" ]; then
  exec /usr/local/bin/containerd "$@"
fi
dump=$(/usr/local/bin/containerd config dump) || exit
printf '%s\n' "$dump" | sed 's/^version = 4$/version = 3/'
`

func kindFiles(kubernetes string, addrs []netip.Addr) []nodespec.File {
	files := []nodespec.File{
		{Path: "/kind/version", Mode: 0o644, Data: []byte(kubernetes)},
		{Path: "/kind/kubeadm.conf", Link: nodespec.KubeadmFile},
		{Path: "/usr/local/sbin/containerd", Mode: 0o755, Data: []byte(containerdWrapper)},
	}
	for _, a := range addrs {
		name := "/kind/old-ipv4"
		if a.Is6() {
			name = "/kind/old-ipv6"
		}
		files = append(files, nodespec.File{Path: name, Mode: 0o644, Data: []byte(a.String())})
	}
	return files
}
