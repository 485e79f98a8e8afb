package faultspec

import (
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Names of the parameters of process and resource faults.
const (
	ParamProcess = "process"
	ParamCPUs    = "cpus"
	ParamSize    = "size"
)

// table lists every fault kind. The commands and their help are generated from it, and a test
// checks docs/faults.md against it.
var table = []Info{
	{
		Kind: Kill, Help: "kill nodes with SIGKILL, simulating a power failure",
		Undo: ByGuard, Undone: "the nodes are restarted", Takes: machines,
	},
	{
		Kind: Pause, Help: "freeze all processes on nodes, leaving their connections open",
		Undo: ByGuard, Undone: "the nodes are unpaused", Takes: machines,
	},
	{
		Kind: Partition, Help: "isolate nodes or pods from the rest of the cluster",
		Undo: ByNode, Undone: "the packet filter rules are removed", Takes: machines, Between: true, Params: slices.Concat(between, podParams),
		Limits: "the host can still reach the nodes. Packets to the other side are silently dropped, but UDP senders on an isolated node get EPERM",
	},
	{
		Kind: Latency, Help: "delay the packets that nodes or pods receive from their peers",
		Undo: ByNode, Undone: "the delay is removed", Takes: machines, Between: true,
		Params: slices.Concat(podParams, []Param{
			fromParam,
			{Name: ParamDelay, Word: "TIME", Default: "100ms", Help: "delay added to each round trip", Check: checkDelay},
			{Name: ParamJitter, Word: "TIME", Default: "0s", Help: "random variation of the delay, plus or minus; packet order is preserved", Check: checkDelay},
		}),
		Limits: "the delay applies in one direction, so a round trip is delayed once, or twice if both nodes are targets",
	},
	{
		Kind: Loss, Help: "drop a percentage of the packets between nodes or pods and their peers",
		Undo: ByNode, Undone: "the packet filter rules are removed", Takes: machines, Between: true,
		Params: slices.Concat(between, podParams, []Param{{Name: ParamPercent, Word: "N", Default: "10", Help: "percentage of packets to drop in each direction", Check: checkPercent}}),
		Limits: "packets are dropped independently of each other. Packets between nodes on one host carry up to 64 KiB, so drops are rarer than on a physical network but each loses more data",
	},
	{
		Kind: Bandwidth, Help: "limit the bandwidth between nodes and their peers",
		Undo: ByNode, Undone: "the queue and the packet filter rules are removed", Takes: machines, Between: true,
		Params: slices.Concat(between, []Param{{Name: ParamRate, Word: "RATE", Default: "10mbit", Help: `bit rate in each direction, such as "512kbit" or "10mbit"`, Check: checkRate}}),
		Limits: "outgoing packets are queued. Incoming packets above the rate are dropped after a one-second burst",
	},
	{
		Kind: DiskFull, Help: "fill etcd's data disk on control-plane nodes until every write fails with ENOSPC",
		Undo: ByNode, Undone: "the space is freed and etcd is restarted", Takes: []nodespec.Role{nodespec.RoleControlPlane},
		Shortest: 20 * time.Second, SlowUndo: true,
		Limits: "the etcd data is moved to a separate file system so that the host's disk never fills up. Moving it restarts etcd before and after the fault. The duration includes this setup, which takes a few seconds",
	},
	{
		Kind: KillProcess, Help: "kill a process on nodes with SIGKILL, once or every time it restarts",
		Undo: ByNode, Undone: "the process is restarted by its supervisor", Takes: machines, Once: true,
		Params: []Param{{Name: ParamProcess, Words: ProcessNames(), Needed: true, Help: "process to kill"}},
		Limits: "a static pod that is killed repeatedly goes into CrashLoopBackOff, so the kubelet is restarted when the fault ends",
	},
	{
		Kind: CPU, Help: "keep the CPUs of nodes busy",
		Undo: ByNode, Undone: "the stress process is stopped", Takes: nodes,
		Params: []Param{{Name: ParamCPUs, Word: "N", Help: "number of CPUs to keep busy (default: all of the node's CPUs)", Check: checkCount}},
		Limits: "a node without a CPU limit shares the host's CPUs with every other process",
	},
	{
		Kind: Memory, Help: "consume memory on nodes",
		Undo: ByNode, Undone: "the stress process is stopped", Takes: nodes,
		Params: []Param{{Name: ParamSize, Word: "SIZE", Help: `amount of memory, such as "512Mi" (default: 90% of the free memory of a node with a memory limit; required for other nodes)`, Check: checkSize}},
		Limits: "the stress process is the OOM killer's first victim. A node without a memory limit shares the host's memory",
	},
}

// Process is a process that the kill-process fault can target.
type Process struct {
	Name string
	// Unit is the systemd unit that runs the process, if any. If Runtime is true, the unit of the
	// node's container runtime is used instead.
	Unit    string
	Runtime bool
	// Pod is the static pod that runs the process. Binary is the name of its binary.
	Pod    string
	Binary string
	// Balancer is true if the process runs only on the load balancer.
	Balancer bool
	// ControlPlane is true if the process runs only on control-plane nodes.
	ControlPlane bool
}

// processes lists the targets of kill-process. Help text uses this order, so the most common
// targets come first.
var processes = []Process{
	{Name: "kubelet", Unit: "kubelet.service"},
	{Name: "runtime", Runtime: true},
	{Name: "etcd", Pod: "etcd", Binary: "etcd", ControlPlane: true},
	{Name: "apiserver", Pod: "kube-apiserver", Binary: "kube-apiserver", ControlPlane: true},
	{Name: "controller-manager", Pod: "kube-controller-manager", Binary: "kube-controller-manager", ControlPlane: true},
	{Name: "scheduler", Pod: "kube-scheduler", Binary: "kube-scheduler", ControlPlane: true},
	{Name: "haproxy", Binary: "haproxy", Balancer: true},
	{Name: "nginx", Binary: "nginx", Balancer: true},
	{Name: "keepalived", Unit: "keepalived.service", ControlPlane: true},
}

// ProcessNames returns the names of the processes that kill-process can target.
func ProcessNames() []string {
	all := make([]string, 0, len(processes))
	for _, p := range processes {
		all = append(all, p.Name)
	}
	return all
}

// GetProcess returns the kill-process target with the given name.
func GetProcess(name string) (Process, bool) {
	i := slices.IndexFunc(processes, func(p Process) bool { return p.Name == name })
	if i < 0 {
		return Process{}, false
	}
	return processes[i], true
}
