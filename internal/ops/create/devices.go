package create

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/devices"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func hasDevices(n clusterconfig.Node) bool { return len(n.Devices) > 0 }

// findDevices looks up the nodes' devices on the host.
func findDevices(b *provision.Batch, s *site) (err error) {
	var names []string
	for _, n := range xslices.Filter(b.Cfg.Nodes, hasDevices) {
		if err := checkDevices(s.host, n); err != nil {
			return err
		}
		if s.devices[n.Name], err = devices.Resolve(n.Devices, devices.CDIDirs()); err != nil {
			return err
		}
		for _, r := range s.devices[n.Name].Resources {
			names = append(names, r.Name)
		}
	}
	if len(names) > 0 {
		b.Note("pods can request these devices in resources.limits: " + strings.Join(xslices.Distinct(names), ", "))
	}
	return nil
}

func checkDevices(host provider.Host, n clusterconfig.Node) error {
	if !host.SharesFiles {
		return cluster.PreconditionError(fmt.Errorf("cannot look up device %s: kluster does not run on the container engine's host", n.Devices[0]),
			"run kluster on that host, or use privileged nodes and a hostPath volume")
	}
	choice, err := n.Choice()
	if err == nil && !choice.Features().CDI && slices.ContainsFunc(n.Devices, devices.IsCDI) {
		return cluster.PreconditionError(fmt.Errorf("node %s cannot use CDI devices with the runtime %s", n.Name, n.RuntimeText()),
			"use containerd 2 or cri-o, or list device paths")
	}
	return err
}

// checkDevicePlugin returns an error if a node has devices but its image lacks the device plugin.
func checkDevicePlugin(ctx context.Context, b *provision.Rendered, node cluster.Node) error {
	if _, has := b.Devices[node.Name]; !has {
		return nil
	}
	err := b.Provider.Stat(ctx, node.ID, nodespec.DevicesUnit)
	if errors.Is(err, provider.ErrNotFound) {
		return cluster.PreconditionError(fmt.Errorf("node image %s is too old to support host devices", node.Image), "build a new one: kluster build node-image")
	}
	return err
}
