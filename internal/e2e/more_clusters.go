package e2e

import (
	"context"
	"fmt"
	"slices"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/clusterconfig"
)

// chooseClusters adds clusters to Options.Create if the run ends sooner with them.
func (r *run) chooseClusters(context.Context, status.Step) error {
	if r.opt.Another == nil || r.record != nil || !mayRearrange(r.opt, r.suite) {
		return nil
	}
	first := r.opt.Create[0]
	best := r.schedule.bestClusters(sizeOf(first))
	if setting := exclusiveSetting(first); best > 1 && setting != "" {
		r.runner.Reporter.Note("using one cluster, because it has %s; %d would be faster", setting, best)
		return nil
	}
	for i := 1; i < best; i++ {
		if err := r.addCluster(fmt.Sprintf("%s-serial-%d", first.Name, i)); err != nil {
			r.runner.Reporter.Note("cannot add a cluster for the Serial specs: %v", err)
			break
		}
	}
	return nil
}

// recallClusters adds the clusters that chooseClusters added to the run that is being resumed.
func (r *run) recallClusters(context.Context, status.Step) error {
	if r.opt.Another == nil || r.record == nil || len(r.record.Clusters) == 0 {
		return nil
	}
	for _, c := range r.record.Clusters[1:] {
		if err := r.addCluster(c.Name); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) addCluster(name string) error {
	cfg, err := r.opt.Another(name)
	if err != nil {
		return err
	}
	addDrivers(cfg, r.drivers)
	r.opt.Create = append(slices.Clip(r.opt.Create), cfg)
	clustersToCreate(r.opt, r.configurations) // hashes the configuration before Create modifies it
	return nil
}

// exclusiveSetting names a setting that two clusters cannot both have, or returns "".
func exclusiveSetting(cfg *clusterconfig.Cluster) string {
	isFixed := func(p clusterconfig.PortMapping) bool { return p.HostPort != 0 }
	isWritable := func(m clusterconfig.Mount) bool { return !m.ReadOnly }
	switch {
	case cfg.Networking.APIServerPort != 0, slices.ContainsFunc(cfg.Networking.LoadBalancerPorts, isFixed):
		return "a fixed host port"
	case cfg.Registries.Local != nil:
		return "a local registry"
	case len(cfg.Networking.NodeSubnets) > 0:
		return "a fixed node subnet"
	}
	for _, n := range cfg.Nodes {
		switch {
		case slices.ContainsFunc(n.Ports, isFixed):
			return "a fixed host port"
		case slices.ContainsFunc(n.Mounts, isWritable):
			return "a writable host mount"
		case len(n.Devices) > 0:
			return "a host device"
		}
	}
	return ""
}
