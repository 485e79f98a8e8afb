package containerenv

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// suspect is a kind of change that is known to break workloads.
type suspect struct {
	// change matches the line that describes it.
	change *regexp.Regexp
	// symptom matches the messages that it causes.
	symptom *regexp.Regexp
}

func suspectOf(change, symptom string) suspect {
	return suspect{regexp.MustCompile(change), regexp.MustCompile("(?i)" + symptom)}
}

// suspects is ordered by how often each change is the cause.
var suspects = []suspect{
	suspectOf(`^the image's VOLUME`, `read-only file`),
	suspectOf(`^capabilities removed`, `not permitted|\bping\b|chroot|mknod`),
	suspectOf(`^soft limit of open files`, `open files|file descriptors|nofile|ulimit`),
	suspectOf(`ip_unprivileged_port_start`, `bind.*(denied|permitted)`),
	suspectOf(`ping_group_range`, `\bping\b|icmp`),
	suspectOf(`^marker files removed`, `dockerenv|containerenv|loopback|localhost|127\.0\.0\.1`),
	suspectOf(`/proc/self/`, `container.?id|cgroup|mountinfo`),
	suspectOf(`seccomp`, `not permitted|not implemented`),
	suspectOf(`limit of`, `limit|cannot allocate|temporarily unavailable`),
	suspectOf(`^mounts removed`, `no such file`),
}

// Compare describes the differences between two measurements, one per line. Those that fit the
// container's symptom, such as its last log line, come first, and then the other likely causes.
func Compare(before, after *Settings, symptom string) []string {
	lines := slices.Concat(
		lostVolumes(before, after),
		compareSets("capabilities", before.capabilities, after.capabilities),
		compareValues(before.values, after.values),
		compareSets("marker files", before.markers, after.markers),
		compareSets("mounts", before.mounts, after.mounts),
	)
	slices.SortStableFunc(lines, func(a, b string) int { return rank(a, symptom) - rank(b, symptom) })
	return lines
}

func rank(line, symptom string) int {
	i := slices.IndexFunc(suspects, func(s suspect) bool { return s.change.MatchString(line) })
	switch {
	case i < 0:
		return len(suspects)
	case suspects[i].symptom.MatchString(symptom):
		return i - len(suspects)
	}
	return i
}

func lostVolumes(before, after *Settings) []string {
	if after.isPartial {
		return nil
	}
	return xslices.Map(sets.List(before.declared.Difference(after.declared)), func(dir string) string {
		return "the image's VOLUME " + dir + " was a writable mount, and is part of the root file system"
	})
}

func compareValues(before, after map[string]string) []string {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if now, exists := after[name]; exists && now != before[name] {
			lines = append(lines, fmt.Sprintf("%s was %s, and is %s%s", name, before[name], now, meaningOf(name, now)))
		}
	}
	return lines
}

// meaningOf explains the values that do not explain themselves.
func meaningOf(name, value string) string {
	switch {
	case name == "sysctl net.ipv4.ping_group_range" && value == "1 0":
		return ": ping now needs the capability NET_RAW"
	case name == "sysctl net.ipv4.ip_unprivileged_port_start" && value != "0":
		return ": a lower port now needs root and the capability NET_BIND_SERVICE"
	}
	return ""
}

func compareSets(what string, before, after sets.Set[string]) []string {
	var lines []string
	if removed := sets.List(before.Difference(after)); len(removed) > 0 {
		lines = append(lines, what+" removed: "+strings.Join(removed, ", "))
	}
	if added := sets.List(after.Difference(before)); len(added) > 0 {
		lines = append(lines, what+" added: "+strings.Join(added, ", "))
	}
	return lines
}
