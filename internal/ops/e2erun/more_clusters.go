package e2erun

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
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

// recallClusters repeats what chooseClusters and createRenamed did to the run that is being resumed.
func (r *run) recallClusters(context.Context, status.Step) error {
	if r.record == nil {
		return nil
	}
	for i, c := range r.record.Clusters {
		var err error
		switch {
		case i >= len(r.opt.Create) && r.opt.Another != nil:
			err = r.addCluster(c.Name)
		case i < len(r.opt.Create) && r.opt.Renamed != nil && isRenamed(c.Name, r.opt.Create[i].Name):
			err = r.rename(i, c.Name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// suffixLength is the number of random characters that addSuffix adds to a name.
const suffixLength = 4

// isRenamed reports whether addSuffix may have derived a name from the original one.
func isRenamed(name, original string) bool {
	suffix, found := strings.CutPrefix(name, original+"-")
	return found && len(suffix) == suffixLength
}

// isNameTaken reports whether a create failed because another job on this host has the cluster's name,
// and the run may choose another.
func (r *run) isNameTaken(err error) bool {
	_, exists := errors.AsType[*clusterstate.ExistsError](err)
	return exists && r.opt.Renamed != nil && r.record == nil
}

// addSuffix gives the cluster at an index of Options.Create a random name.
func (r *run) addSuffix(i int) error {
	taken := r.opt.Create[i].Name
	if err := r.rename(i, taken+"-"+strings.ToLower(rand.Text()[:suffixLength])); err != nil {
		return err
	}
	name := r.opt.Create[i].Name
	r.runner.Reporter.Note("cluster name %s is taken; using %s", taken, name)
	if r.opt.Flags["name"] != nil { // a matrix records it for --resume
		r.opt.Flags = maps.Clone(r.opt.Flags)
		r.opt.Flags["name"] = []string{name}
	}
	return nil
}

// createRenamed creates the next cluster under a random name.
func (r *run) createRenamed(ctx context.Context, opt create.Options) (*target, error) {
	i := len(r.clusters)
	if err := r.addSuffix(i); err != nil {
		return nil, err
	}
	var err error
	if opt.Config, err = r.withSuiteImages(ctx, r.opt.Create[i]); err != nil {
		return nil, err
	}
	return r.createCluster(ctx, opt)
}

// rename changes the name of the cluster at an index of Options.Create.
func (r *run) rename(i int, name string) error {
	cfg, err := r.opt.Renamed(name)
	if err != nil {
		return err
	}
	addDrivers(cfg, r.drivers)
	r.opt.Create = slices.Clone(r.opt.Create)
	r.opt.Create[i] = cfg
	clustersToCreate(r.opt, r.configurations)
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
