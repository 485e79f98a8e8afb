package create

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"

	"github.com/kluster-project/kluster/internal/base/relay"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/provider"
)

// checkAccess checks that this process will be able to reach the API.
func checkAccess(ctx context.Context, env *cluster.Env, cfg *clusterconfig.Cluster) (provider.Access, error) {
	access, err := env.Provider.Access(ctx)
	if err != nil {
		return access, err
	}
	at := &cfg.Networking.APIServerAddress
	switch {
	case access.IsTunneled(*at):
		return access, checkTunnel(ctx, env, cfg.Networking)
	case access.Host != "" && at.IsLoopback(): // a remote host's loopback address is unreachable
		*at = netip.IPv4Unspecified()
	case access.Apart && at.IsLoopback():
		return access, cluster.PreconditionError(fmt.Errorf("cannot reach an API server at %s: kluster and the container engine run in different network namespaces", at),
			"run kluster in the engine's network namespace, or set networking.apiServerAddress to an address that both can reach")
	}
	return access, nil
}

// checkTunnel checks that the SSH host will forward connections to the API.
func checkTunnel(ctx context.Context, env *cluster.Env, want clusterconfig.Networking) error {
	const anyPort = 1 // the API's is chosen later
	to := netip.AddrPortFrom(want.APIServerAddress, uint16(cmp.Or(want.APIServerPort, anyPort)))
	if err := env.Provider.Abilities().Tunnel.Check(ctx, to); err != nil {
		return cluster.PreconditionError(fmt.Errorf("cannot reach an API server through SSH: %w", err),
			"set AllowTcpForwarding in the host's sshd_config, or set networking.apiServerAddress to an address of that host")
	}
	return nil
}

// checkForwardPort checks that the API's port is free on this host, where its forward will listen. The
// forward of a cluster that was just deleted keeps the port until its next check.
func checkForwardPort(ctx context.Context, want clusterconfig.Networking) error {
	return wait.Backoff{Tries: 3, First: relay.CheckInterval}.Retry(ctx, func() error {
		return hostcheck.Port(ctx, "API server address", want.APIServerAddress, want.APIServerPort)
	})
}
