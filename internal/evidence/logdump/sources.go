package logdump

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Size limits per file, in bytes.
const (
	maxJournalSize = 16 << 20
	maxFileSize    = 2 << 20
	maxAuditSize   = 8 << 20
)

// Names of the files that the summary refers to.
const (
	summaryFile    = "summary.txt"
	outputFile     = "output.txt"
	consoleFile    = "console.log"
	kubeletFile    = "kubelet.log"
	runtimeFile    = "runtime.log"
	kernelFile     = "kernel.log"
	statesFile     = "unit-states.txt"
	containersFile = "containers.json"
	disksFile      = "disks.txt"
	auditFile      = "audit.log"
	loadFile       = "load.txt"
	deniedFile     = "denied.log"
)

// source describes a file to export and the command that produces its content on a running node.
type source struct {
	file  string
	args  []string
	limit int
	// read, if not nil, scans the file's content for likely causes of a failure.
	read func(n *nodeExport, text []byte)
}

// kernelScript prints the kernel's OOM kill messages for one machine. It looks for the machine's ID
// ($1) in the cgroup name. The rest of the kernel log belongs to the host and must not be exported.
const kernelScript = `dmesg --time-format=iso 2>/dev/null | grep oom-kill: | grep -F "$1" | tail -n 1000; true`

// klogSince is an awk script that prints a Kubernetes log from the first entry at or after the time in "since".
const klogSince = `/^[IWEF][0-9][0-9][0-9][0-9] / && substr($0, 2, 13) >= since { found = 1 } found`

// sources returns the files to export from a running node. The most useful files come first,
// because later files are dropped once the size limit is reached.
func (n *nodeExport) sources() []source {
	runtime := n.Runtime
	began := slices.MaxFunc([]time.Time{n.since, n.history.Began}, time.Time.Compare)
	units := func(names ...string) []string { return JournalQuery{Units: names, Since: n.since}.Args() }
	states := append([]string{"systemctl", "show", "--property=" + unitProperties}, runtime.Units...) // units that must be running
	kubelet := []string{"awk", "-v", "since=" + n.since.UTC().Format("0102 15:04:05"), klogSince, n.KubeletLog}
	if n.KubeletLog == "" {
		states = slices.Insert(states, 3, cri.KubeletUnit)
		kubelet = units(cri.KubeletUnit)
	}
	return []source{
		{loadFile, []string{"sh", "-c", "nproc --all; cat /proc/loadavg"}, maxFileSize, (*nodeExport).readLoad},
		{statesFile, states, maxFileSize, (*nodeExport).readStates},
		{kubeletFile, kubelet, maxJournalSize, (*nodeExport).readKubelet},
		{runtimeFile, units(runtime.LogUnits...), maxJournalSize, (*nodeExport).readRuntime},
		{kernelFile, []string{"sh", "-c", kernelScript, "sh", n.ID}, maxFileSize, (*nodeExport).readKernel},
		{disksFile, []string{"df", "-P", "-k"}, maxFileSize, (*nodeExport).readDisks},
		{deniedFile, call("denied_requests", kubeadm.AuditDir, exactTime(began)), maxAuditSize, (*nodeExport).readDenied},
		{"units.txt", []string{"systemctl", "--no-pager", "--all", "--plain", "--type=service", "list-units"}, maxFileSize, nil},
		{"containers.txt", slices.Concat(runtime.CrictlCommand, []string{"ps", "--all"}), maxFileSize, nil},
		{"sandboxes.txt", slices.Concat(runtime.CrictlCommand, []string{"pods"}), maxFileSize, nil},
		{"images.txt", slices.Concat(runtime.CrictlCommand, []string{"images"}), maxFileSize, nil},
		{"processes.txt", []string{"ps", "-eo", "pid,ppid,stat,etime,rss,comm"}, maxFileSize, nil},
		{"memory.txt", []string{"cat", "/proc/meminfo", "/proc/pressure/memory", "/proc/pressure/io", "/proc/loadavg"}, maxFileSize, nil},
		{"addresses.txt", []string{"ip", "address"}, maxFileSize, nil},
		{"routes.txt", []string{"ip", "route", "show", "table", "all"}, maxFileSize, nil},
		{"packet-rules.txt", []string{"sh", "-c", "nft list ruleset 2>/dev/null || iptables-save"}, maxFileSize, nil},
		{"boot-steps.jsonl", []string{"cat", nodespec.BootRecord}, maxFileSize, nil},
		{auditFile, call("audit_log", kubeadm.AuditLog, exactTime(n.since), strconv.Itoa(maxAuditSize)), maxAuditSize, nil},
		{"journal.log", units(), maxJournalSize, nil},
	}
}

// overloaded is the load average per CPU from which timeouts are likely.
const overloaded = 10

func (n *nodeExport) readLoad(text []byte) {
	var cpus, load float64
	if _, err := fmt.Sscan(string(text), &cpus, &load); err != nil || load < overloaded*cpus {
		return
	}
	n.export.find(finding{Cause: diagnose.Cause{
		Kind: diagnose.KindOverload, Place: n.place(loadFile, "."),
		Text: fmt.Sprintf("the host is overloaded: its load average is %.0f on %.0f CPUs", load, cpus),
	}})
}

func (n *nodeExport) readDenied(text []byte) {
	n.requests = diagnose.ParseRequests(n.file(deniedFile), text)
}

// config lists a node's configuration files and directories. Any key material in them is redacted.
var config = []string{
	nodespec.NodeFile,
	nodespec.ManifestFile,
	nodespec.ReplacedFile,
	nodespec.BootstrapFile,
	nodespec.BootstrapResult,
	kubeadm.ConfigFile,
	"/var/lib/kubelet/config.yaml",
	"/var/lib/kubelet/instance-config.yaml",
	"/var/lib/kubelet/kubeadm-flags.env",
	"/etc/default/kubelet",
	nodespec.KubeletDropIns,
	nodespec.KubeletConf,
	"/etc/kubernetes/manifests",
	"/etc/cni/net.d",
	"/etc/crictl.yaml",
}
