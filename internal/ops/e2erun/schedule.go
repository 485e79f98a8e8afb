package e2erun

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/e2e/timings"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

const (
	// longSeconds is the duration from which a spec counts as long. Nearly all such specs wait for a
	// timer, and need little CPU.
	longSeconds = 60
	// maxAutoClusters limits the clusters that kluster chooses to create. With four, the Serial
	// conformance specs end before the longest parallel one.
	maxAutoClusters = 4
	// workerCPUTime is roughly the CPU time of a node that is created for a run, without its specs.
	workerCPUTime = 45 * time.Second
	// workersPerCPU limits the size of all clusters together, so that they leave CPU time for the specs.
	// On two CPUs, a second cluster of three control planes starved etcd, and probes timed out.
	workersPerCPU = 6
)

// schedule decides how many clusters and processes run a plan, and which specs go where.
type schedule struct {
	plan    runner.Plan
	seconds map[string]float64
	// fixed is the number of processes of every cluster. If it is 0, the clusters share total.
	fixed, total int
	long         []string // see runner.Options.Long
	heavy        []string // run on the first cluster, and so after the parallel specs
	left         capacity // what the processes leave of the machine
	cpus         float64  // the machine's CPUs, divided by the result of podCostOf
}

// newSchedule returns the schedule of a plan. podCost is the result of podCostOf.
func newSchedule(
	opt Options, suite plan.Suite, p runner.Plan, seconds map[string]float64, machine capacity, podCost float64,
) schedule {
	s := schedule{plan: p, seconds: seconds, fixed: fixedProcs(opt, suite), heavy: heavySpecs(suite, p), left: machine}
	s.cpus = float64(machine.cpus) / podCost
	var long []string
	if mayRearrange(opt, suite) && !suite.Program.RunsInNode() { // a node has room for only one invocation
		long = longSpecs(p, seconds, min(int(longProcsPerCPU*s.cpus), maxAutoProcs))
	}
	if suite.Program == plan.Node {
		s.total = s.left.take(int(nodeProcsPerCPU*s.cpus), memoryPerProc)
		return s
	}
	if len(long) == 0 {
		s.total = s.left.take(procsPerCPU*machine.cpus, memoryPerProc)
		return s
	}
	// A VM often has many CPUs and little memory. Leave some for the long specs and for more clusters.
	s.total = s.left.takeHalf(int(busyProcsPerCPU*s.cpus), memoryPerProc)
	s.long = long[:s.left.takeHalf(len(long), memoryPerLongSpec)]
	return s
}

// heavySpecs returns the names of the specs that overload a host by themselves.
func heavySpecs(suite plan.Suite, p runner.Plan) []string {
	if suite.Program != plan.Stock {
		return nil
	}
	return xslices.Filter(p.Names(), plan.Load().IsHeavy)
}

// mayRearrange reports whether the specs may run in several invocations of the test binary, unasked.
// Certification needs a single one, and so may the user's arguments, for example for a report file.
func mayRearrange(opt Options, suite plan.Suite) bool {
	return fixedProcs(opt, suite) == 0 && opt.Certification == nil && len(opt.Args) == 0
}

// longSpecs returns the names of the longest parallel specs, slowest first.
func longSpecs(p runner.Plan, seconds map[string]float64, most int) []string {
	var names []string
	for _, spec := range p.Specs {
		if !spec.Serial && spec.Group == "" && seconds[spec.Name] >= longSeconds {
			names = append(names, spec.Name)
		}
	}
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Or(cmp.Compare(seconds[b], seconds[a]), cmp.Compare(a, b))
	})
	return names[:min(len(names), most)]
}

// procsEach returns the number of processes per cluster if that many clusters run parallel specs.
func (s schedule) procsEach(clusters int) int {
	if s.fixed > 0 {
		return s.fixed
	}
	return min(max(2, s.total/max(1, clusters)), maxAutoProcs)
}

// procs returns each cluster's number of parallel processes. Serial specs leave the CPUs idle, so
// the last clusters get none, and run Serial specs while the others run the parallel ones.
func (s schedule) procs(clusters int) []int {
	busy := clusters
	if s.fixed == 0 {
		work := s.work(s.plan, s.procsEach(1))
		serial := timings.Work{Serial: work.Serial}.Left()
		parallel := max(work.Left()-serial, time.Second)
		busy = max(1, clusters-int(math.Ceil(serial.Seconds()/parallel.Seconds())))
	}
	procs := make([]int, clusters)
	for i := range busy {
		procs[i] = s.procsEach(busy)
	}
	return procs
}

// work returns the expected durations of a plan's specs.
func (s schedule) work(p runner.Plan, procs int) timings.Work {
	work := timings.Work{Procs: procs}
	for _, spec := range p.Specs {
		seconds := timings.Of(s.seconds, spec.Name)
		switch {
		case spec.Serial:
			work.Serial = append(work.Serial, seconds)
		case slices.Contains(s.long, spec.Name):
			work.Long = append(work.Long, seconds)
		default:
			work.Parallel = append(work.Parallel, seconds)
		}
	}
	return work
}

// split divides a plan among clusters.
func (s schedule) split(p runner.Plan, clusters int) []runner.Plan {
	return p.Split(s.procs(clusters), slices.Concat(s.long, s.heavy), s.seconds)
}

// duration returns how long the specs are expected to take on a number of clusters.
func (s schedule) duration(clusters int) time.Duration {
	procs := s.procs(clusters)
	var longest time.Duration
	for i, part := range s.split(s.plan, clusters) {
		longest = max(longest, s.work(part, procs[i]).Left())
	}
	return longest
}

// isTimed reports whether enough specs have timings to estimate the run.
func (s schedule) isTimed() bool {
	known := 0
	for _, spec := range s.plan.Specs {
		if _, ok := s.seconds[spec.Name]; ok {
			known++
		}
	}
	return known > 0 && known*5 >= len(s.plan.Specs)*4
}

// sizeOf measures a cluster in workers. A control plane node needs the CPU time and memory of two.
func sizeOf(cfg *clusterconfig.Cluster) int { return len(cfg.Nodes) + controlPlanesOf(cfg) }

// bestClusters returns the number of clusters with which the run ends first. See sizeOf for size.
func (s schedule) bestClusters(size int) int {
	cost := func(clusters int) time.Duration {
		return s.duration(clusters) + workerCPUTime*time.Duration(clusters*size)/time.Duration(s.left.cpus)
	}
	most := 1 + s.left.take(maxAutoClusters-1, int64(size)*memoryPerWorker)
	most = min(most, int(workersPerCPU*s.cpus)/size)
	best := 1
	for clusters := 2; clusters <= most; clusters++ {
		onlySerial := s.procs(clusters)[1] == 0 // parallel specs are limited by the CPUs, not by the cluster
		if onlySerial && cost(clusters) < cost(best) {
			best = clusters
		}
	}
	return best
}
