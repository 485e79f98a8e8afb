package degraded_test

// row is a command line and what it must do while one node is down. Its text may use these words: DOWN and UP for
// nodes, CLUSTER, DIR for a temporary directory, IMAGE for an image archive, a copy of RUNC,
// a free PORT, and the NEXT version.
type row struct {
	command, args string
	// status is the exit status if the node is stopped or paused, and isolated if it is partitioned.
	status, isolated int
	// namesNode requires that the output names a stopped or paused node. An error must always name it.
	namesNode bool
	// waitsForNode is set if a partition makes the command fail at its --timeout.
	waitsForNode bool
	// changesNodes is set if the command may bring the node back, or take another one down.
	changesNodes bool
}

const (
	failed  = 1
	refused = 4
)

// rows run in order, so that one can undo or use the result of another.
var rows = []row{
	{command: "list"},
	{command: "status"},
	{command: "doctor"},
	{command: "get clusters"},
	{command: "get nodes", namesNode: true},
	{command: "get kubeconfig"},
	{command: "node list", namesNode: true},
	{command: "export kubeconfig"},
	{command: "export logs", args: "DIR/logs"},
	{command: "kubectl", args: "-- get nodes"},
	{command: "kind", args: "get nodes --name CLUSTER"},
	{command: "exec", args: "UP -- true"},
	{command: "exec", args: "DOWN -- true", status: refused},
	{command: "logs", args: "UP --tail 1"},
	{command: "logs", args: "DOWN --tail 1", status: failed},
	{command: "top", args: "--once"},
	{command: "crashes", status: failed},
	{command: "load", args: "IMAGE", namesNode: true},
	{command: "load", args: "IMAGE --node DOWN", status: refused},
	{command: "addon list"},
	{command: "addon install", args: "metrics-server", namesNode: true},
	{command: "addon uninstall", args: "metrics-server"},
	{command: "port add", args: "PORT:80"},
	{command: "port list"},
	{command: "port remove", args: "PORT"},
	{command: "registry connect"},
	{command: "registry credentials", args: "degraded.example"},
	{command: "registry disconnect", status: refused},
	{command: "runtime list"},
	{command: "runtime swap", args: "--to cri-o --all", status: refused, isolated: refused},
	{command: "upgrade", args: "--to NEXT", status: refused, isolated: refused},
	{command: "component list"},
	{command: "component add", args: "extra=RUNC", status: refused},
	{command: "component set", args: "runc=RUNC", status: refused},
	{command: "component debug", args: "kubelet --node DOWN", status: refused, isolated: refused},
	{command: "component reset", status: refused},
	{command: "certs renew", status: refused, isolated: refused},
	{command: "checkpoint list", status: refused},
	{command: "checkpoint save", args: "degraded", status: refused, isolated: failed},
	{command: "checkpoint delete", args: "older", status: refused},
	{command: "diff", status: refused, isolated: failed},
	{command: "snapshot save", args: "degraded --to DIR/degraded.kluster", status: refused},
	{command: "e2e run", args: "--report-dir DIR/report", status: refused, isolated: refused},

	{command: "fault list"},
	{command: "fault bandwidth", args: "DOWN --for 1s", status: refused},
	{command: "fault cpu", args: "DOWN --for 1s", status: refused},
	{command: "fault disk-full", args: "DOWN --for 20s", status: refused, isolated: failed},
	{command: "fault kill-process", args: "DOWN --process kubelet --for 1s", status: refused},
	{command: "fault latency", args: "DOWN --for 1s", status: refused},
	{command: "fault loss", args: "DOWN --for 1s", status: refused},
	{command: "fault memory", args: "DOWN --size 64Mi --for 1s", status: refused},
	{command: "fault partition", args: "UP --for 1s"},
	{command: "fault pause", args: "DOWN --for 1s", status: refused},
	{command: "fault run", args: "DIR/scenario.yaml"},
	{command: "fault clear", args: "--all"},
	{command: "fault kill", args: "DOWN --for 1s", status: refused, changesNodes: true},

	{command: "node stop", args: "UP", status: refused, isolated: refused},
	{command: "node restart", args: "UP", status: refused, isolated: refused},
	{command: "node reboot", args: "UP", status: refused, isolated: refused},
	{command: "node remove", args: "UP", status: refused, isolated: refused},
	{command: "node add"},
	{command: "node remove", args: "worker-1"},
	{command: "node start", args: "DOWN", isolated: failed, waitsForNode: true, changesNodes: true},
	{command: "start", isolated: failed, waitsForNode: true, changesNodes: true},
	{command: "reset", isolated: refused, changesNodes: true},
	{command: "snapshot restore", args: "DIR/saved.kluster", isolated: refused, changesNodes: true},
	{command: "pause", changesNodes: true},
	{command: "resume", isolated: failed, waitsForNode: true, changesNodes: true},
	{command: "restart", changesNodes: true},
	{command: "stop", changesNodes: true},
	{command: "delete"},
}

// unrelated lists the commands that never act on an existing cluster, or only on those of a pool.
var unrelated = []string{
	"build node-image", "bundle load", "bundle push", "bundle save", "create", "e2e compare", "e2e matrix", "e2e merge",
	"get images", "get versions", "pool delete", "pool fill", "pool lease", "pool list", "pool release", "pool run", "prune",
	"registry create", "registry delete", "registry list", "snapshot delete", "snapshot inspect", "snapshot list", "version",
}
