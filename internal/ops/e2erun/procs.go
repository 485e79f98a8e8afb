package e2erun

import (
	"context"
	"runtime"
	"slices"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	// procsPerCPU is the number of parallel specs per CPU. Specs spend most of their time waiting. On
	// two CPUs, 8 processes took half as long as 4, and 12 were no faster than 8.
	procsPerCPU = 4
	// nodeProcsPerCPU replaces procsPerCPU for the node suite, which has no controllers and waits even more.
	nodeProcsPerCPU = 8
	// busyProcsPerCPU replaces procsPerCPU if the specs that wait longest have their own processes.
	busyProcsPerCPU = 3
	// longProcsPerCPU limits those processes, because their pods and probes need some CPU time too.
	longProcsPerCPU = 12
	// memoryPerProc allows for a test process, its spec's pods, and a share of the nodes' own memory.
	memoryPerProc = 512 << 20
	// memoryPerLongSpec allows for a test process and a pod.
	memoryPerLongSpec = 256 << 20
	// memoryPerWorker is what a worker of an additional cluster needs while Serial specs run on it.
	memoryPerWorker = 384 << 20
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

// take reserves memory for up to n things of the given size, and returns how many fit.
func (c *capacity) take(n int, size int64) int {
	if c.memory == 0 {
		return n
	}
	n = min(n, int(c.memory/size))
	c.memory = max(1, c.memory-int64(n)*size) // 0 would mean unknown
	return n
}

// takeHalf is like take, but leaves at least half of the memory.
func (c *capacity) takeHalf(n int, size int64) int {
	if c.memory > 0 {
		n = min(n, int(c.memory/2/size))
	}
	return c.take(n, size)
}

// fixedProcs returns the number of test processes per cluster, or 0 if it depends on the machine.
func fixedProcs(opt Options, suite plan.Suite) int {
	switch {
	case suite.Program == plan.CRI: // container and image specs interfere with each other
		return 1
	case opt.Procs > 0:
		return opt.Procs
	case suite.Program == plan.Package: // a package's specs may share state
		return 1
	}
	return 0
}

// podCostOf estimates the CPU time that a pod costs in the run's clusters, relative to containerd and
// one control plane. An overloaded host makes probes fail and API servers miss their health checks.
func podCostOf(opt Options, clusters []*target) float64 {
	controlPlanes := 0
	if len(opt.Create) > 0 {
		controlPlanes = controlPlanesOf(opt.Create[0])
	} else if len(clusters) > 0 {
		isControlPlane := func(n report.Node) bool { return n.Role == string(nodespec.RoleControlPlane) }
		controlPlanes = len(xslices.Filter(clusters[0].facts.Nodes, isControlPlane))
	}
	cost := 1.0
	if controlPlanes > 1 {
		cost += 0.5
	}
	if slices.Contains(runtimesOf(opt, clusters), cri.CRIDockerd) {
		cost += 0.5
	}
	return cost
}

func controlPlanesOf(cfg *clusterconfig.Cluster) int {
	return len(xslices.Filter(cfg.Nodes, func(n clusterconfig.Node) bool { return n.Role != nodespec.RoleWorker }))
}
