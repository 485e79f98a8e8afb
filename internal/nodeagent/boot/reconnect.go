package boot

import (
	"context"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
)

const reconnectPoll = time.Second

// KeepConnected sets up the node's interface again whenever the container engine replaces it, as "docker
// network connect" does. The new one has another address, and no routes to pods. It returns when ctx is done.
func KeepConnected(ctx context.Context, m *Machine) {
	if len(m.Node.Addrs) == 0 {
		return
	}

	known, _ := hostnet.LinkTo(m.Node.Addrs[0]) // zero while the node is disconnected
	for wait.For(ctx, reconnectPoll) {
		link, err := hostnet.LinkTo(m.Node.Addrs[0])
		if err != nil || link.Index == known.Index {
			continue
		}
		if err := reconnect(ctx, m, link.Name); err != nil {
			m.Log.Error("cannot set up the node's new interface", "interface", link.Name, "error", err)
			continue
		}
		m.Log.Info("the node was reconnected", "interface", link.Name)
		known = link
	}
}

func reconnect(ctx context.Context, m *Machine, iface string) error {
	for _, addr := range m.Node.Addrs {
		if err := addAddress(ctx, m, addr, iface); err != nil {
			return fmt.Errorf("adding %s: %w", addr, err)
		}
	}

	units := []string{networkUnit}
	if m.sharesAddress() {
		if err := shareAddress(ctx, m); err != nil {
			return err
		}
		units = append(units, "keepalived.service")
	}
	return m.systemctl(ctx, append([]string{"--no-block", "try-restart"}, units...)...)
}
