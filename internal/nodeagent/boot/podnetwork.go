package boot

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"

	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
	"github.com/kluster-project/kluster/internal/nodespec"
)

const (
	// conflistDir has the only network configuration of a node with the default pod network, in
	// a file of this name unless the node's configuration has another.
	conflistDir  = "/etc/cni/net.d"
	conflistName = "10-kluster.conflist"
	// engineMTU stands in where a node has no default route.
	engineMTU = 1500
)

// configurePodNetwork writes the CNI configuration of the default pod network
// before the kubelet first looks; the address ranges come from the plugin
// kluster-ipam, once the node knows them. With another pod network it removes
// what an earlier start may have left.
func configurePodNetwork(_ context.Context, m *Machine) error {
	file := filepath.Join(conflistDir, cmp.Or(m.Node.CNIFile, conflistName))
	if m.Node.CNI != nodespec.OwnNetwork {
		return m.remove(file)
	}
	mtu := engineMTU
	route, err := hostnet.DefaultRoute(m.Root)
	switch {
	case err == nil:
		mtu = route.MTU
	case !errors.Is(err, hostnet.ErrNoDefaultRoute):
		return err
	}
	// Dockershim reads no newer version.
	text := encode.Indented(map[string]any{"cniVersion": "0.4.0", "name": "kluster", "plugins": []map[string]any{
		{"type": "ptp", "mtu": mtu, "ipam": map[string]any{"type": "kluster-ipam"}},
		// Without a backend it runs iptables for each pod, to find one.
		{"type": "portmap", "backend": "iptables", "capabilities": map[string]bool{"portMappings": true}},
	}})
	return m.write(file, string(text)+"\n", 0o644)
}
