package e2e

import (
	"context"
	"runtime"

	"github.com/kluster-project/kluster/e2e/plan"
)

const (
	// procsPerCPU is the number of parallel specs per CPU. Specs spend most of their time waiting. On
	// two CPUs, 8 processes took half as long as 4, and 12 were no faster than 8.
	procsPerCPU = 4
	// memoryPerProc allows for a test process, its spec's pods, and a share of the nodes' own memory.
	memoryPerProc = 512 << 20
	// maxAutoProcs is the number that Kubernetes' own parallel runs default to.
	maxAutoProcs = 25
)

// capacity describes the machine that runs the nodes. On a Mac, that is a VM with a part of the CPUs.
type capacity struct {
	cpus   int
	memory int64 // 0 if unknown
}

// capacityOf asks the container engine. For other clusters, it assumes that the nodes are on this host.
func capacityOf(ctx context.Context, runs *Runner, opt Options, suite plan.Suite) capacity {
	local := capacity{cpus: runtime.NumCPU()}
	if opt.Kubeconfig != "" || suite.Program == plan.Package {
		return local
	}
	host, err := runs.Clusters.Host(ctx)
	if err != nil || host.CPUs == 0 {
		return local // the next use of the engine reports the error
	}
	return capacity{cpus: host.CPUs, memory: host.Memory}
}

// procsOf returns the number of test processes per cluster. All clusters share the machine.
func procsOf(opt Options, suite plan.Suite, machine capacity) int {
	switch {
	case suite.Program == plan.CRI: // container and image specs interfere with each other
		return 1
	case opt.Procs > 0:
		return opt.Procs
	case suite.Program == plan.Package: // a package's specs may share state
		return 1
	}
	total := procsPerCPU * machine.cpus
	if machine.memory > 0 {
		total = min(total, int(machine.memory/memoryPerProc))
	}
	perCluster := total / max(1, len(opt.Create))
	return min(max(2, perCluster), maxAutoProcs)
}
