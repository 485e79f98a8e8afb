package doctor

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/store/registryserver"
	"github.com/kluster-project/kluster/provider"
)

// Thresholds below which a check fails or warns.
const (
	gib = 1 << 30
	// The disk must hold a node image, its build cache and a cluster's data.
	diskFail, diskWarn = 5 * gib, 20 * gib
	// One node fits in the first, and three control plane nodes with some workloads in the second. A VM
	// of 2 or 4 GiB reports a little less than that.
	memoryFail, memoryWarn = 1 * gib, 3.5 * gib
	// maxClockDifference is small enough for tokens, Leases and log times.
	maxClockDifference = 10 * time.Second
)

func (e *examination) connection(context.Context) finding {
	if e.err != nil {
		advice := cmp.Or(strings.Join(failure.Hints(e.err), "; "), "install and start a container engine")
		return finding{Fail, encode.FirstLine(e.err.Error()), advice}
	}
	return ok("%s, API %s", e.info.Engine, e.info.APIVersion)
}

func (e *examination) location(context.Context) finding {
	switch {
	case !e.info.Local:
		return ok("remote: %s; mounts and published ports are on that machine", e.info.Endpoint)
	case e.info.Rootless:
		return ok("local, rootless: %s", e.info.Endpoint)
	}
	return ok("local: %s", e.info.Endpoint)
}

func (e *examination) capabilities(context.Context) finding {
	if len(e.info.MissingCaps) == 0 {
		return ok("all available")
	}
	// Nodes work around missing capabilities at a small cost, so the user need not act.
	return ok("all except %s (not required)", strings.Join(e.info.MissingCaps, ", "))
}

func (e *examination) cgroups(context.Context) finding {
	if e.info.CgroupVersion != 1 && e.info.CgroupVersion != 2 {
		return finding{Fail, fmt.Sprintf("version %d", e.info.CgroupVersion), "mount cgroup v1 or v2 on the host"}
	}
	if missing := e.info.MissingCgroups; len(missing) > 0 {
		return finding{
			Fail, fmt.Sprintf("version %d without %s", e.info.CgroupVersion, strings.Join(missing, ", ")),
			"enable these controllers in the kernel; for a rootless container engine, also use cgroup v2 and set Delegate=yes in systemd's user@.service",
		}
	}
	return ok("version %d", e.info.CgroupVersion)
}

func (e *examination) storage(context.Context) finding {
	if e.info.StorageDriver == "vfs" {
		return finding{Warn, "vfs", "use an overlay storage driver; vfs copies every layer for every node"}
	}
	return ok("%s", e.info.StorageDriver)
}

func (e *examination) disk(context.Context) finding {
	if e.info.DataFree == 0 && !e.info.SharesFiles {
		return skipped("the container engine's disk is not visible from the host")
	}
	if e.info.DataFree == 0 {
		return finding{Warn, "free space in " + e.info.DataRoot + " is unknown", fmt.Sprintf("make sure that at least %s is free", status.Size(diskWarn))}
	}
	f := atLeast(e.info.DataFree, diskFail, diskWarn, "free up disk space"+inParentheses(e.info.Prune)+" or use a larger disk")
	f.value += " free in " + e.info.DataRoot
	return f
}

func (e *examination) memory(context.Context) finding {
	return atLeast(e.info.Memory, memoryFail, memoryWarn, cmp.Or(e.info.MoreMemory, "add memory")+"; or create fewer nodes")
}

func (e *examination) clock(ctx context.Context) finding {
	if e.engine.Abilities().ClockAhead == nil {
		return skipped("the container engine does not report its time")
	}
	const advice = "restart the container engine or its VM, or synchronize both clocks; kluster copes, but your tests may not"
	switch ahead := provider.ClockAhead(ctx, e.engine).Round(time.Second); {
	case ahead > maxClockDifference:
		return finding{Warn, fmt.Sprintf("the container engine is %v ahead of this host", ahead), advice}
	case ahead < -maxClockDifference:
		return finding{Warn, fmt.Sprintf("the container engine is %v behind this host", -ahead), advice}
	}
	return ok("the same as this host's")
}

func (e *examination) cpus(context.Context) finding {
	if e.info.CPUs < 2 {
		return finding{Warn, fmt.Sprint(e.info.CPUs), "use at least 2 CPUs; clusters start much faster"}
	}
	return ok("%d", e.info.CPUs)
}

func (e *examination) subnets(ctx context.Context) finding {
	networks, err := e.engine.Networks(ctx, provider.Selector{})
	if err != nil {
		return finding{Fail, encode.FirstLine(err.Error()), "check that the container engine can list its networks"}
	}
	var taken []netip.Prefix
	for _, n := range networks {
		taken = append(taken, n.Subnets...)
	}
	free, err := e.host.FreeSubnets(e.info.AddressPools, taken)
	if err != nil {
		return finding{Fail, encode.FirstLine(err.Error()), "check that `ip address` lists the host's addresses"}
	}
	if len(free) == 0 {
		return finding{Fail, "no free subnets", "remove unused networks" + inParentheses(e.info.PruneNetworks)}
	}
	return ok("%d free, next is %s", len(free), free[0])
}

// atLeast grades a size in bytes against the fail and warn thresholds.
func atLeast(got, fail, warn int64, advice string) finding {
	switch {
	case got < fail:
		return finding{Fail, status.Size(got), fmt.Sprintf("%s; at least %s is required", advice, status.Size(fail))}
	case got < warn:
		return finding{Warn, status.Size(got), fmt.Sprintf("%s; at least %s is recommended", advice, status.Size(warn))}
	}
	return ok("%s", status.Size(got))
}

func inParentheses(command string) string {
	if command == "" {
		return ""
	}
	return " (" + command + ")"
}

func (e *examination) localRegistry(context.Context) finding {
	address := registryserver.Local(0).Address()
	if advice := hostcheck.LocalPush(e.info, address); advice != "" {
		return finding{Warn, address + " is not an insecure registry", advice}
	}
	return ok("%s", address)
}
