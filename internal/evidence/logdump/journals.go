package logdump

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// pattern matches systemd journal lines that indicate a known problem.
type pattern struct {
	kind diagnose.Kind
	// line matches the log line. Its first group, if any, captures what is affected, such as a
	// process name. Lines with the same captured text are reported as one problem.
	line *regexp.Regexp
	text string // "%s" is replaced with the object
	// redundantWithAPI omits the problem if the API server is up, as it has more detail.
	redundantWithAPI bool
}

var inotifyAdvice = "the kernel's inotify limits are used up; on the container engine's host, run: sysctl -w " +
	nodespec.InotifyInstances.Setting() + " " + nodespec.InotifyWatches.Setting()

var patterns = []pattern{
	{diagnose.KindOOM, regexp.MustCompile(`System OOM encountered.*?victim process:? ?"?([^",]*)`), "SystemOOM: the kernel OOM-killed process %s", false},
	{diagnose.KindImagePull, regexp.MustCompile(`Failed to pull image.*?image="([^"]+)"`), "cannot pull image %s (ErrImagePull)", true},
	{diagnose.KindPressure, regexp.MustCompile(`(?i)inotify.*(?:too many open files|no space left on device)|(?:watcher|fsnotify).*too many open files`), inotifyAdvice, false},
	{diagnose.KindDiskPressure, regexp.MustCompile(`no space left on device`), "no space left on device", false},
	{diagnose.KindDiskPressure, regexp.MustCompile(`Eviction manager: attempting to reclaim.*?resourceName="?([a-z-]+)`), "the kubelet is evicting pods to reclaim %s", false},
	{diagnose.KindOOM, regexp.MustCompile(`Out of memory: Killed process \d+ \(([^)]*)\)`), "the kernel OOM-killed process %s", false},
}

// readKubelet and readRuntime scan the kubelet and runtime journals for known problems.
func (n *nodeExport) readKubelet(text []byte) { n.findLines(kubeletFile, text) }
func (n *nodeExport) readRuntime(text []byte) { n.findLines(runtimeFile, text) }

// findLines scans a log file for known problems. It records each once, with its last matching line.
func (n *nodeExport) findLines(file string, text []byte) {
	for _, p := range patterns {
		var found []finding
		for line := range bytes.Lines(text) {
			match := p.line.FindSubmatch(line)
			if match == nil {
				continue
			}
			about := ""
			if len(match) > 1 {
				about = string(match[1])
			}
			i := slices.IndexFunc(found, func(f finding) bool { return f.Object == about })
			if i < 0 {
				i = len(found)
				cause := diagnose.Cause{Kind: p.kind, Object: about, Text: strings.Replace(p.text, "%s", about, 1)}
				found = append(found, finding{Cause: cause, redundantWithAPI: p.redundantWithAPI})
			}
			found[i].logged = append(found[i].logged, journalTime(line, n.export.taken))
			found[i].Cause = n.showing(found[i].Cause, file, string(line))
		}
		for _, f := range found {
			n.find(f)
		}
	}
}

// showing makes a cause show a line of one of the machine's files.
func (n *nodeExport) showing(c diagnose.Cause, file, line string) diagnose.Cause {
	c.Line, c.Place = encode.Clip(strings.TrimSpace(line), 300), n.place(file, line)
	return c
}

// journalTime returns the time of a journal's line, which has no year, or the zero time.
func journalTime(line []byte, now time.Time) time.Time {
	const layout = "Jan 02 15:04:05.000000"
	at, err := time.Parse(layout, string(line[:min(len(line), len(layout))]))
	if err != nil {
		return time.Time{}
	}
	at = at.AddDate(now.UTC().Year(), 0, 0)
	if at.After(now.AddDate(0, 1, 0)) {
		return at.AddDate(-1, 0, 0)
	}
	return at
}

// oomKill matches the kernel's OOM kill message. The first group is the cgroup, which contains the
// machine's ID. The second group is the process name.
var oomKill = regexp.MustCompile(`oom-kill:.*task_memcg=([^,]*).*task=([^,]*)`)

// readKernel records this machine's OOM kills from the kernel log, which the whole host shares.
func (n *nodeExport) readKernel(text []byte) {
	for line := range bytes.Lines(text) {
		match := oomKill.FindSubmatch(line)
		if match == nil || !bytes.Contains(match[1], []byte(n.ID)) {
			continue
		}
		task := string(match[2])
		stamp, _, _ := strings.Cut(string(line), " ")
		at, _ := time.Parse("2006-01-02T15:04:05,999999Z07:00", stamp) // zero counts as recent
		cause := diagnose.Cause{Kind: diagnose.KindOOM, Object: task, Text: fmt.Sprintf("the kernel OOM-killed process %s", task)}
		n.find(finding{Cause: n.showing(cause, kernelFile, string(line)), logged: []time.Time{at}})
	}
}

// fullDisk is the usage, in percent, at which a node's filesystem is reported as full.
const fullDisk = 97

// watchedMounts are the mount points that a node writes to.
var watchedMounts = []string{"/", "/var", "/var/log", "/var/lib/kubelet", "/var/lib/etcd", "/var/lib/containerd", "/var/lib/docker", "/var/lib/containers"}

// readDisks reports each full filesystem in the output of df. The columns are filesystem, blocks,
// used, available, capacity and mount point.
func (n *nodeExport) readDisks(text []byte) {
	seen := map[string]bool{} // report a filesystem once, even if it has several mounts
	for _, mount := range watchedMounts {
		for line := range strings.Lines(string(text)) {
			f := strings.Fields(line)
			if len(f) != 6 || f[5] != mount || seen[f[0]] {
				continue
			}
			used, err := strconv.Atoi(strings.TrimSuffix(f[4], "%"))
			if err != nil || used < fullDisk {
				continue
			}
			seen[f[0]] = true
			cause := diagnose.Cause{Kind: diagnose.KindDiskPressure, Object: mount, Text: fmt.Sprintf("the filesystem at %s is %d%% full", mount, used)}
			n.find(finding{Cause: n.showing(cause, disksFile, line)})
		}
	}
}
