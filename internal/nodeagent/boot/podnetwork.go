package boot

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
	"github.com/kluster-project/kluster/internal/nodeagent/ipam"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	// The directory and default file name of the CNI config for kluster's built-in pod network.
	conflistDir  = "/etc/cni/net.d"
	conflistName = "10-kluster.conflist"
	// engineMTU is the fallback MTU for a node without a default route.
	engineMTU = 1500
)

// configurePodNetwork writes the default pod network's CNI config before the kubelet starts. The
// kluster-ipam plugin supplies the pod CIDRs later. If the cluster uses another CNI, this step
// removes any config left by an earlier boot.
func configurePodNetwork(_ context.Context, m *Machine) error {
	file := filepath.Join(conflistDir, cmp.Or(m.Node.CNIFile, conflistName))
	if m.Node.CNI != nodespec.OwnNetwork {
		return m.remove(file)
	}
	mtu := engineMTU
	route, err := m.Kernel.DefaultRoute()
	switch {
	case err == nil:
		mtu = route.MTU
	case !errors.Is(err, hostnet.ErrNoDefaultRoute):
		return err
	}
	// Dockershim does not support newer CNI versions.
	text := encode.Indented(map[string]any{"cniVersion": "0.4.0", "name": "kluster", "plugins": []map[string]any{
		{"type": "ptp", "mtu": mtu, "ipam": map[string]any{"type": ipam.Name}},
		// Without an explicit backend, portmap runs iptables for each pod to detect one.
		{"type": "portmap", "backend": "iptables", "capabilities": map[string]bool{"portMappings": true}},
	}})
	return m.write(file, string(text)+"\n", 0o644)
}
