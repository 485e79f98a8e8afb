package requests

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// process is a process of the node that has not exited.
type process struct {
	pid, parent int
	// name is that of the container, for a static pod in kube-system. Otherwise it is the first 15 characters
	// of the executable's name.
	name        string
	isSuspended bool
	cgroups     string
	// pod is empty for a process of a static pod. container is its ID in the runtime.
	pod       types.UID
	container string
	isStatic  bool
}

// podCgroup matches the outermost pod, because a pod can run a cluster of its own. The systemd driver
// writes a UID with underscores, and a static pod's has no separators.
var podCgroup = regexp.MustCompile(`^.*?pod([0-9a-f]{32}|[-_0-9a-f]{36})(?:[^/]*/[-a-z]*?([0-9a-f]{64})\b)?`)

// processes returns the processes, sorted by PID.
func (n *Node) processes() []process {
	var all []process
	names := n.systemContainers()
	for _, dir := range n.glob("/proc/[0-9]*") {
		p, ok := parseProcess(n.text(dir, "stat"), n.text(dir, "cgroup"))
		if !ok {
			continue
		}
		if name, isKnown := names[p.container]; isKnown && p.isStatic { // the user may have renamed the binary
			p.name = name
		}
		all = append(all, p)
	}
	slices.SortFunc(all, func(a, b process) int { return a.pid - b.pid })
	return all
}

// systemLog matches the link that the kubelet creates for a container's log, once that has started.
var systemLog = regexp.MustCompile(`_kube-system_(.+)-([0-9a-f]{64})\.log$`)

// systemContainers returns the names of the containers in kube-system by ID. It works while the runtime is down.
func (n *Node) systemContainers() map[string]string {
	names := map[string]string{}
	for _, link := range n.names("/var/log/containers") {
		if match := systemLog.FindStringSubmatch(link); match != nil {
			names[match[2]] = match[1]
		}
	}
	return names
}

func (p process) dir() string { return "/proc/" + strconv.Itoa(p.pid) }

// parseProcess takes a stat such as "7 (a name) S 1 ...".
func parseProcess(stat, cgroups string) (process, bool) {
	pid, rest, _ := strings.Cut(stat, " (")
	end := strings.LastIndex(rest, ") ")
	fields := strings.Fields(rest[end+1:])
	if end < 0 || len(fields) < 2 || fields[0] == "Z" {
		return process{}, false
	}
	p := process{name: rest[:end], isSuspended: fields[0] == "T", cgroups: cgroups + "\n"}
	p.pid, _ = strconv.Atoi(pid)
	p.parent, _ = strconv.Atoi(fields[1])
	_, cgroup, _ := strings.Cut(cgroups, "/kubelet")
	cgroup, _, _ = strings.Cut(cgroup, "\n")
	// conmon is in the pod's cgroup, but belongs to CRI-O, to which it reports the container's exit.
	if match := podCgroup.FindStringSubmatch(cgroup); match != nil && p.name != "conmon" {
		p.container, p.isStatic = match[2], len(match[1]) == 32
		if !p.isStatic {
			p.pod = types.UID(strings.ReplaceAll(match[1], "_", "-"))
		}
	}
	return p, p.pid > 0
}

// isComponent reports whether p is one of the named static pods or systemd services.
func (p process) isComponent(names ...string) bool {
	for _, name := range names {
		isNamed := p.name == name || p.name == name[:min(len(name), 15)]
		if p.isStatic && isNamed || p.isIn(name+".service") {
			return true
		}
	}
	return false
}

func (p process) isIn(unit string) bool {
	return p.pod == "" && strings.Contains(p.cgroups, "/"+unit+"\n")
}

// signal sends a signal to the processes that match, and reports whether there were any.
func (n *Node) signal(signal syscall.Signal, match func(process) bool) bool {
	found := xslices.Filter(n.processes(), match)
	for _, p := range found {
		_ = n.Signal(p.pid, signal) // it may have exited
	}
	return len(found) > 0
}
