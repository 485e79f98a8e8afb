package requests

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	wantsDir    = "/etc/systemd/system/multi-user.target.wants/"
	networkUnit = agentapi.NetworkAgent + ".service"
)

// fixedUnits run in every node, and optionalUnits if a file exists.
var (
	fixedUnits    = []string{"kluster-api-proxy.service", networkUnit, "kubelet.service"}
	optionalUnits = map[string]string{
		"kluster-devices.service": "/etc/kluster/devices.json",
		"keepalived.service":      "/etc/keepalived/keepalived.conf",
	}
)

func runtimeUnits() []string {
	return xslices.Distinct(xslices.FlatMap(cri.All(), func(r cri.Runtime) []string { return r.Units }))
}

// neededUnits returns the units that run in a working node.
func (n *Node) neededUnits() []string {
	units := slices.Clone(fixedUnits)
	for _, unit := range runtimeUnits() {
		if n.exists(wantsDir, unit) {
			units = append(units, unit)
		}
	}
	for unit, file := range optionalUnits {
		if n.exists(file) {
			units = append(units, unit)
		}
	}
	for _, link := range n.glob("/etc/systemd/system/sockets.target.wants/kluster-registry@*") {
		units = append(units, filepath.Base(link))
	}
	return units
}

// stoppedUnits returns the needed units that are inactive, frozen or suspended. It prefers systemd's files,
// because every lease of a pool would wait for systemctl.
func (n *Node) stoppedUnits(ctx context.Context, running []process) []string {
	return xslices.Filter(n.neededUnits(), func(unit string) bool {
		if filepath.Ext(unit) != ".service" { // only a unit that starts a process has those files
			return n.systemctl(ctx, "is-active", unit) != nil
		}
		if !n.exists("/run/systemd/units/invocation:" + unit) {
			// With another pod network, the network agent exits when its work is done.
			return unit != networkUnit || n.Conf.CNI == nodespec.OwnNetwork
		}
		for _, slice := range []string{"system.slice", "runtime.slice"} {
			if n.text("/sys/fs/cgroup", slice, unit, "cgroup.freeze") == "1" {
				return true
			}
		}
		return slices.ContainsFunc(running, func(p process) bool { return p.isSuspended && p.parent == 1 && p.isIn(unit) })
	})
}

// restartUnits also clears what the kubelet concluded while its runtime was down.
func (n *Node) restartUnits(ctx context.Context) error {
	// Each of these fails for a unit that is in another state.
	for _, unit := range n.stoppedUnits(ctx, n.processes()) {
		_ = n.systemctl(ctx, "thaw", unit)
		_ = n.systemctl(ctx, "kill", "--signal", "CONT", unit)
	}
	units := n.neededUnits()
	_ = n.systemctl(ctx, append([]string{"reset-failed"}, units...)...)
	if err := n.systemctl(ctx, append([]string{"restart"}, units...)...); err != nil {
		return err
	}
	return n.awaitKubelet(ctx)
}

// awaitKubelet waits, because systemd counts the kubelet as active before it has read its configuration.
// A timeout is not an error, because its health port may be turned off.
func (n *Node) awaitKubelet(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for !responds(ctx, "http://localhost:10248/healthz", nil) && wait.For(ctx, 2*pollInterval) {
		out, _ := n.Run(ctx, "systemctl", "show", "--value", "--property", "NRestarts", "kubelet")
		if restarts, _ := strconv.Atoi(out); restarts >= 2 {
			return errors.New("kubelet.service keeps exiting")
		}
	}
	return nil
}
