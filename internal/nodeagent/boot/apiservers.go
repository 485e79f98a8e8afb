package boot

import (
	"context"
	"fmt"
)

const (
	proxyUnit   = "kluster-api-proxy.service"
	networkUnit = "kluster-network.service"
)

// RecordAPIServers saves the API server list in the node's config.
func RecordAPIServers(m *Machine, servers []string) error {
	m.Node.APIServers = servers
	return m.recordNode(m.Node)
}

// ReloadAPIServers makes the node's local API proxy reload its list of API servers. If network is
// true, it also restarts the pod network service. Running pods are not affected.
func ReloadAPIServers(ctx context.Context, m *Machine, network bool) error {
	if err := m.systemctl(ctx, "try-reload-or-restart", proxyUnit); err != nil {
		return fmt.Errorf("reloading the API proxy: %w", err)
	}
	if !network {
		return nil
	}
	if err := m.systemctl(ctx, "try-restart", networkUnit); err != nil {
		return fmt.Errorf("restarting the pod network service: %w", err)
	}
	return nil
}
