package boot

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
)

// keepalivedFile is keepalived's config file. It only exists on control planes that share a virtual
// address, and keepalived.service does not start without it.
const keepalivedFile = "/etc/keepalived/keepalived.conf"

// keepalivedText is the template for keepalived's config. All control plane nodes have the same
// priority, so the virtual IP moves only from an unready API server to a ready one. Failover
// happens 1.8 seconds after the last VRRP advertisement.
const keepalivedText = `# Made by kluster. What is changed here stays: systemctl reload keepalived
global_defs {
  script_user root
  enable_script_security
}

vrrp_script api-server {
  script "/usr/bin/curl --silent --fail --insecure --output /dev/null --cert %[1]s.crt --key %[1]s.key https://%[2]s/readyz"
  interval 1
  timeout 3
  fall 2
  weight -50
}

vrrp_instance api {
  version 3
  interface %[3]s
  virtual_router_id %[4]d
  priority 100
  advert_int 0.5
  virtual_ipaddress {
    %[5]s
  }
  track_script {
    api-server
  }
}
`

// apiClient is the client certificate for keepalived's API server health check. It reuses the
// certificate that kubeadm creates for connections from the API server to kubelets.
const apiClient = "/etc/kubernetes/pki/apiserver-kubelet-client"

func (m *Machine) sharesAddress() bool { return m.isControlPlane() && m.Node.VirtualAddr.IsValid() }

// shareAddress configures keepalived to manage the virtual IP of the API servers.
func shareAddress(_ context.Context, m *Machine) error {
	route, err := hostnet.DefaultRoute(m.Root)
	if err != nil {
		return fmt.Errorf("finding the interface for %s: %w", m.Node.VirtualAddr, err)
	}
	server := netip.AddrPortFrom(m.Node.Addrs[0], nodespec.APIServerPort)
	text := fmt.Sprintf(keepalivedText, apiClient, server, route.Interface, routerID(m.Node.VirtualAddr), m.Node.VirtualAddr)
	return m.writeChanged(keepalivedFile, text, 0o644)
}

// routerID derives a VRRP router ID, from 1 to 255, from a virtual address. Clusters on the same
// network get different IDs, because their address ranges differ in one of the last bytes.
func routerID(addr netip.Addr) int {
	var id byte
	for _, b := range addr.AsSlice() {
		id ^= b
	}
	return 1 + int(id)%255
}
