package command

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"

	"github.com/kluster-project/kluster/internal/nodeagent/hostname"
	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// resolveHostName answers queries for nodespec.HostName, unless the node runs as a pod.
func resolveHostName(ctx context.Context, node nodespec.Node) error {
	if exists(nodespec.PodFile) == nil {
		return nil
	}
	route, err := hostnet.DefaultRoute()
	if err != nil {
		return err
	}
	resolvConf, err := os.ReadFile("/etc/resolv.conf")
	if err != nil {
		return err
	}
	server := hostname.Server{Fallback: cmp.Or(node.HostAddr, route.Gateway), Lookup: net.DefaultResolver.LookupNetIP}
	if !server.Fallback.Is4() {
		return errors.New("the node has no IPv4 gateway")
	}
	return server.Run(ctx, string(resolvConf), node.Addrs)
}
