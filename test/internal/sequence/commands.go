package sequence

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// command is something that a user does.
type command struct {
	name string
	// when is nil if the command is always possible.
	when func(*model) bool
	// do adds the command lines, and changes the model as the manual says.
	do    func(*model)
	keeps Keeps
}

// maxNodes fits a host with two CPUs.
const maxNodes = 4

var commands = []command{
	{name: "load", do: load},
	{name: "swap", do: swapAll, keeps: KeepsPVCs},
	{name: "swap-node", when: hasSeveralNodes, do: swapNode, keeps: KeepsPVCs},
	{name: "add-worker", when: hasRoom, do: addNode(worker)},
	{name: "add-control-plane", when: hasRoom, do: addNode(controlPlane)},
	{name: "remove-node", when: hasRemovableNode, do: removeNode, keeps: KeepsPVCs},
	{name: "remove-data", do: removeData},
	{name: "stop-start", do: interrupt("stop", "start"), keeps: KeepsEmptyDirs},
	{name: "pause-resume", do: interrupt("pause", "resume")},
	{name: "restart-node", do: restartNode, keeps: KeepsEmptyDirs},
	{name: "checkpoint", do: checkpoint},
	{name: "reset", do: reset("reset")},
	{name: "reset-objects", when: checkpointFits, do: reset("reset --volumes=false")},
	{name: "reset-hard", when: checkpointFits, do: reset("reset --hard")},
	{name: "reset-load", when: checkpointFits, do: resetAndLoad},
	{name: "snapshot", do: snapshot},
	{name: "restore", when: snapshotFits, do: restore},
	{name: "fork", do: fork, keeps: KeepsPVCs},
	{name: "certs", do: func(m *model) { m.run("certs renew") }},
	{name: "port", do: changePort},
	{name: "registry", do: toggleRegistry},
	{name: "addon", do: toggleAddon},
	{name: "network-fault", do: networkFault},
	{name: "node-fault", do: nodeFault, keeps: KeepsEmptyDirs},
	{name: "component", do: toggleKubelet},
	{name: "upgrade", when: isOutdated, do: upgrade, keeps: KeepsPVCs},
}

func hasSeveralNodes(m *model) bool  { return len(m.Nodes) > 1 }
func hasRoom(m *model) bool          { return len(m.Nodes) < maxNodes }
func hasRemovableNode(m *model) bool { return len(m.removable()) > 0 }
func checkpointFits(m *model) bool   { return m.fits(m.checkpoint) }
func snapshotFits(m *model) bool     { return m.fits(m.snapshot) }
func isOutdated(m *model) bool       { return m.upgradeTo != "" }

// setUp starts every sequence.
func setUp(m *model) {
	changePort(m)
	checkpoint(m)
	snapshot(m)
}

func load(m *model) {
	m.Build++
	m.run("load --archive $IMAGE")
	m.run("kubectl -- rollout restart deployment/app")
	m.run("kubectl -- rollout status deployment/app --timeout 5m")
	m.run("start") // kubectl does not wait for kube-proxy
}

func otherRuntime(m *model, than string) string {
	return oneOf(m, xslices.Filter(Runtimes, func(name string) bool { return name != than })...)
}

func swapAll(m *model) {
	to := otherRuntime(m, m.Nodes[0].Runtime)
	m.run("runtime swap --all --to %s", to)
	for i := range m.Nodes {
		m.Nodes[i].Runtime = to
	}
}

func swapNode(m *model) {
	n := m.anyNode()
	n.Runtime = otherRuntime(m, n.Runtime)
	m.run("runtime swap --node %s --to %s", n.Name, n.Runtime)
}

func addNode(role string) func(*model) {
	return func(m *model) {
		m.run("node add --role %s", role)
		m.insert(Node{Role: role, Runtime: m.Nodes[0].Runtime})
	}
}

func removeNode(m *model) {
	n := oneOf(m, m.removable()...)
	m.run("node remove %s", n.Name)
	m.Nodes = slices.DeleteFunc(m.Nodes, func(other Node) bool { return other == n })
}

func removeData(m *model) {
	n, _ := xslices.Find(m.Nodes, func(n Node) bool { return n.hasVolume })
	m.refuse("node remove %s", n.Name)
}

func interrupt(down, up string) func(*model) {
	return func(m *model) {
		m.run("%s", down)
		m.refuse("%s", oneOf(m, "node add", "checkpoint", "certs renew", "port add 0:80"))
		m.run("%s", up)
	}
}

func restartNode(m *model) { m.run("node %s %s", oneOf(m, "restart", "reboot"), m.anyNode().Name) }

func checkpoint(m *model) {
	m.run("checkpoint")
	m.checkpoint = m.clone()
}

func reset(line string) func(*model) {
	return func(m *model) {
		if checkpointFits(m) {
			returnTo(m, m.checkpoint, line)
			return
		}
		m.refuse("%s", line)
		checkpoint(m) // as the refusal suggests
	}
}

// returnTo leaves the images, the runtimes, the local builds, the ports and the registry as they are.
func returnTo(m *model, saved State, line string) {
	m.run("%s", line)
	// The saved pods start again if an earlier step has replaced them.
	m.keeps = KeepsEmptyDirs
	if saved.lacksEmptyDirs {
		m.keeps = KeepsPVCs
	}
	m.Objects = slices.Clone(saved.Objects)
	m.HasAddon = saved.HasAddon
	if !strings.Contains(line, "--volumes=false") {
		m.Rows = slices.Clone(saved.Rows)
	}
}

func resetAndLoad(m *model) {
	m.Build++
	returnTo(m, m.checkpoint, "reset --load $IMAGE")
}

func snapshotFile(m *model) string { return fmt.Sprintf("$DIR/%d.kluster", m.snapshots) }

func snapshot(m *model) {
	m.snapshots++
	m.run("snapshot save saved --to %s", snapshotFile(m))
	m.snapshot = m.clone()
	m.snapshot.lacksEmptyDirs = true
}

func restore(m *model) { returnTo(m, m.snapshot, "snapshot restore "+snapshotFile(m)) }

// fork continues on a copy of the last snapshot, at times on another runtime.
func fork(m *model) {
	line := "create $FORK --from " + snapshotFile(m)
	runtime := oneOf(m, "", oneOf(m, Runtimes...))
	if runtime != "" {
		line += " --runtime " + runtime
	}
	m.run("delete $CLUSTER")
	m.run("%s", line)
	m.State = m.snapshot.clone()
	m.HasRegistry = false
	m.Nodes = nil
	for _, n := range m.snapshot.Nodes {
		m.insert(Node{Role: n.Role, Runtime: cmp.Or(runtime, n.Runtime), hasVolume: n.hasVolume})
	}
	m.checkpoint = m.clone()
	m.lacksEmptyDirs = false // the runner seeds them again
}

func changePort(m *model) {
	if m.Ports > 1 {
		m.run("port remove $PORT")
		m.Ports--
		return
	}
	m.run("port add %s", oneOf(m, "0:svc/app:80", "0:80"))
	m.Ports++
}

// toggle returns the verb that changes a setting, and changes it.
func toggle(setting *bool, on, off string) string {
	*setting = !*setting
	if *setting {
		return on
	}
	return off
}

func toggleRegistry(m *model) {
	m.run("registry %s $REGISTRY", toggle(&m.HasRegistry, "connect", "disconnect"))
}

func toggleAddon(m *model) {
	m.run("addon %s metrics-server", toggle(&m.HasAddon, "install", "uninstall"))
}

func toggleKubelet(m *model) {
	n := m.anyNode()
	m.run("component %s --node %s", toggle(&n.HasLocalKubelet, "set kubelet=$KUBELET", "reset kubelet"), n.Name)
}

func networkFault(m *model) {
	m.run("fault %s --pods default/app=app --from-pods default/app=db --for 1h --detach", oneOf(m, "partition", "loss"))
	m.run("fault clear --all")
}

func nodeFault(m *model) {
	m.run("fault %s %s --for 5s", oneOf(m, "kill", "pause", "partition"), m.anyNode().Name)
	m.run("start") // as the fault suggests
}

func upgrade(m *model) {
	if slices.ContainsFunc(m.Nodes, func(n Node) bool { return n.HasLocalKubelet }) {
		m.refuse("upgrade --to %s", m.upgradeTo)
		m.run("component reset")
	}
	m.run("upgrade --to %s", m.upgradeTo)
	m.Kubernetes = m.upgradeTo
	m.upgradeTo = ""
	for i := range m.Nodes {
		m.Nodes[i].HasLocalKubelet = false
	}
}
