package chaos_test

import (
	"time"
)

// row is a fault with its targets and expectations.
type row struct {
	name  string
	on    target
	fault fault
	// lasts is the fault's duration, or 0 for a fault that needs no undo.
	lasts time.Duration
	// refuses selects the routes that must not acknowledge writes during the fault.
	refuses target
	// spares selects the pods that must not restart.
	spares func(targets []string, p pod) bool
	// fresh is true if the row requires a new cluster.
	fresh bool
	// starts is true if "kluster node start" ends the fault. Otherwise the fault expires.
	starts bool
	// stagger is how much longer the fault lasts on the second target. With 0, the fault ends on
	// all targets at once.
	stagger time.Duration
	// complains is a message that a target must log during the fault.
	complains string
	within    []Budget
}

// Budgets shared by several rows.
var (
	gap      = Budget{Meter: Gap, Most: 5}
	ready    = Budget{Meter: Ready, Most: 30}
	back     = Budget{Meter: Back, Most: 30}
	goesOn   = Budget{Meter: Paused, Most: 2}
	whole    = Budget{Meter: Whole, Most: 30}
	recovers = Budget{Meter: Whole, Most: 15}
	refused  = Budget{Meter: Refused}
	written  = Budget{Meter: Written, Most: 30}
	said     = Budget{Meter: Silent}
	noneGone = Budget{Meter: NotReady}
	calm     = Budget{Meter: LeaderChanges, Most: 1}
)

const short = 20 * time.Second

// rows lists the suite's test cases. Rows that need a new cluster come last, so that the other rows
// can share a cluster.
var rows = []row{
	{
		name: "kill -9 a control plane", on: follower, fault: killed, lasts: short, starts: true, spares: elsewhere,
		within: []Budget{gap, back, goesOn},
	},
	{
		name: "kill -9 the control plane of etcd's leader", on: leader, fault: killed, lasts: short, starts: true, spares: elsewhere,
		within: []Budget{gap, back, goesOn},
	},
	{
		name: "pause the control plane of etcd's leader", on: leader, fault: paused, lasts: short, spares: elsewhere,
		within: []Budget{gap, ready, goesOn},
	},
	{
		name: "partition etcd's leader, both ways", on: leader, fault: partition("both"), lasts: short, refuses: themselves, spares: elsewhere,
		within: []Budget{refused, gap, whole, goesOn},
	},
	{
		name: "partition etcd's leader, what comes in", on: leader, fault: partition("in"), lasts: short, refuses: themselves, spares: elsewhere,
		within: []Budget{refused, gap, whole, goesOn},
	},
	{
		name: "partition etcd's leader, what goes out", on: leader, fault: partition("out"), lasts: short, refuses: themselves, spares: elsewhere,
		within: []Budget{refused, gap, whole, goesOn},
	},
	{
		name: "kill -9 two control planes of three", on: two, fault: killed, lasts: short, refuses: everyone, spares: elsewhereButLed, stagger: short,
		within: []Budget{refused, written, ready, goesOn},
	},
	{
		name: "SIGKILL " + apiBalancer, on: balancer, fault: process(apiBalancer), spares: all,
		within: []Budget{gap, noneGone, goesOn},
	},
	{
		name: "restart all nodes", on: everyNode, fault: restarted, spares: none,
		within: []Budget{{Meter: Ready, Most: 60}},
	},
	{
		name: "disk full under etcd's leader", on: leader, fault: diskFull, lasts: short, spares: elsewhere, complains: "no space left on device",
		within: []Budget{gap, whole, said, goesOn},
	},
	{
		name: "100 ms between all nodes", on: everyNode, fault: latency("100ms"), lasts: short, spares: all,
		within: []Budget{gap, noneGone, calm},
	},
	{
		name: "5 % of the packets between all nodes lost", on: everyNode, fault: loss("5"), lasts: short, spares: all,
		within: []Budget{gap, noneGone, calm},
	},
	{
		name: "kill the kubelet", on: leader, fault: process("kubelet"), fresh: true, spares: all,
		within: []Budget{recovers, goesOn},
	},
	{
		name: "kill the container runtime", on: leader, fault: process("runtime"), fresh: true, spares: all,
		within: []Budget{recovers, goesOn},
	},
	{
		name: "kill etcd", on: leader, fault: process("etcd"), fresh: true, spares: butStatic("etcd"),
		within: []Budget{gap, recovers, goesOn},
	},
	{
		name: "kill the API server", on: leader, fault: process("apiserver"), fresh: true, spares: butStatic("kube-apiserver"),
		within: []Budget{gap, recovers, goesOn},
	},
}

// names returns the names of the rows in order.
func names() []string {
	var list []string
	for _, r := range rows {
		list = append(list, r.name)
	}
	return list
}
