package hostport

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// splitExisting separates the ports that the cluster already forwards as requested from the new ones. It fails
// if the cluster uses one of the host ports for something else.
func (a *portAddition) splitExisting(
	ctx context.Context, ports []clusterconfig.ServicePort,
) (existing []Info, missing []clusterconfig.ServicePort, err error) {
	have, err := configured(ctx, a.Env, a.Name, a.Machines)
	if err != nil {
		return nil, nil, err
	}

	for i, mapping := range a.withAddresses(ports) {
		holder, isHeld := xslices.Find(have, func(p Info) bool { return p.overlaps(mapping) })
		if !isHeld {
			missing = append(missing, ports[i])
			continue
		}
		addrs, err := a.targetOf(ctx, ports[i])
		if err != nil {
			return nil, nil, err
		}
		if holder.Address != mapping.ListenAddress || holder.Port != mapping.ContainerPort || !slices.Equal(holder.addrs, addrs) {
			return nil, nil, heldError(holder)
		}
		a.Reporter.Note("%s already forwards to Service port %d", holder.Name(), holder.Port)
		existing = append(existing, holder)
	}
	return existing, missing, nil
}

// overlaps reports whether the host cannot listen for both.
func (p Info) overlaps(m clusterconfig.PortMapping) bool {
	isAny := func(address string) bool { return address == "0.0.0.0" || address == "::" }
	return p.HostPort == m.HostPort && (p.Address == m.ListenAddress || isAny(p.Address) || isAny(m.ListenAddress))
}

// targetOf returns the load balancer addresses that a port should forward to.
func (a *portAddition) targetOf(ctx context.Context, p clusterconfig.ServicePort) ([]netip.Addr, error) {
	if p.Service.Name == "" {
		return hostcheck.FirstAddrs(a.nodeConf.BalancerAddrs), nil
	}
	return serviceAddrs(ctx, a.Cluster, p)
}

func heldError(holder Info) error {
	err := fmt.Errorf("%s already forwards to another target in this cluster, on Service port %d", holder.Name(), holder.Port)
	if !holder.Removable {
		return cluster.PreconditionError(err, "choose another host port; this one was published when the cluster was created")
	}
	return cluster.PreconditionError(err, "remove it first: kluster port remove %d", holder.HostPort)
}
