package containerenv

import (
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Differences describes how two measurements differ, one change per line.
type Differences struct {
	// Fitting has the losses that can explain the container's failure, and Others has all other changes.
	Fitting, Others []string
}

// Unseen holds the losses that /proc does not show.
type Unseen struct{ LosesIOUring, LosesTun bool }

// suspect is a kind of loss that is known to break workloads.
type suspect struct {
	// change matches the line that describes it.
	change *regexp.Regexp
	// symptom matches the messages that only this loss causes, and hint those that others cause too.
	symptom, hint *regexp.Regexp
}

// never matches no message.
const never = `\b\B`

func suspectOf(change, symptom, hint string) suspect {
	return suspect{regexp.MustCompile(change), regexp.MustCompile("(?i)" + symptom), regexp.MustCompile("(?i)" + hint)}
}

// suspects is ordered by how often each change is the cause.
var suspects = []suspect{
	suspectOf(`^the image's VOLUME`, `read-only file`, `permission denied`),
	suspectOf(`^capabilities removed.*NET_RAW`, `\bping\b|icmp|raw socket`, never),
	suspectOf(`^capabilities removed`, `chroot|change root|mknod|setcap|audit`, `not permitted`),
	suspectOf(`^(soft|hard) limit of open files`, `open files|file descriptors|nofile|ulimit|EMFILE`, never),
	suspectOf(`ip_unprivileged_port_start`, `(bind|listen).*(denied|permitted|EACCES)`, never),
	suspectOf(`ping_group_range`, `\bping\b|icmp`, never),
	suspectOf(`io_uring`, `io.?uring`, `not permitted|not implemented`),
	suspectOf(`/dev/net/tun`, `\b(tun|tap)\d*\b`, `not permitted`),
	suspectOf(`^marker files removed`, `dockerenv|containerenv`, `loopback|localhost|127\.0\.0\.1`),
	suspectOf(`/proc/self/`, `container.?id|mountinfo`, `cgroup`),
	suspectOf(`^seccomp`, `seccomp`, `not permitted|not implemented`),
	suspectOf(`limit of`, never, `limit|cannot allocate|temporarily unavailable`),
}

// change is one difference. A gain cannot explain a failure.
type change struct {
	text   string
	isGain bool
}

// Compare sorts the differences between two measurements by the container's failure, such as its last log line.
func Compare(before, after *Settings, unseen Unseen, failure string) Differences {
	changes := slices.Concat(
		lostVolumes(before, after),
		compareSets("capabilities", before.capabilities, after.capabilities),
		compareValues(before.values, after.values),
		unseen.changes(after),
		compareSets("marker files", before.markers, after.markers),
		compareSets("mounts", before.mounts, after.mounts),
	)

	fitting := matching(changes, failure, func(s suspect) *regexp.Regexp { return s.symptom })
	fitting = append(fitting, namedMounts(before, after, failure)...)
	if len(fitting) == 0 {
		fitting = matching(changes, failure, func(s suspect) *regexp.Regexp { return s.hint })
	}

	all := xslices.Map(changes, func(c change) string { return c.text })
	return Differences{fitting, xslices.Filter(all, func(text string) bool { return !slices.Contains(fitting, text) })}
}

// matching returns the losses for which a pattern of their suspect matches the failure.
func matching(changes []change, failure string, pattern func(suspect) *regexp.Regexp) []string {
	var lines []string
	for _, s := range suspects {
		for _, c := range changes {
			if !c.isGain && s.change.MatchString(c.text) && pattern(s).MatchString(failure) {
				lines = append(lines, c.text)
			}
		}
	}
	return xslices.Distinct(lines)
}

// namedMounts returns the removed mounts whose paths the failure mentions.
func namedMounts(before, after *Settings, failure string) []string {
	named := xslices.Filter(sets.List(before.mounts.Difference(after.mounts)), func(mount string) bool {
		at, _, _ := strings.Cut(mount, " ")
		return at != "/" && strings.Contains(failure, at)
	})
	if len(named) == 0 {
		return nil
	}
	return []string{"mounts removed: " + strings.Join(named, ", ")}
}

func (u Unseen) changes(after *Settings) []change {
	var changes []change
	if u.LosesIOUring && after.values[seccompMode] == seccompModes["2"] {
		changes = append(changes, change{text: "the RuntimeDefault seccomp profile no longer allows io_uring"})
	}
	if u.LosesTun {
		changes = append(changes, change{text: "the OCI runtime no longer allows the device /dev/net/tun"})
	}
	return changes
}

func lostVolumes(before, after *Settings) []change {
	if after.isPartial {
		return nil
	}
	return xslices.Map(sets.List(before.declared.Difference(after.declared)), func(dir string) change {
		return change{text: "the image's VOLUME " + dir + " was a writable mount, and is part of the root file system"}
	})
}

func compareValues(before, after map[string]string) []change {
	var changes []change
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if now, exists := after[name]; exists && now != before[name] {
			text := fmt.Sprintf("%s was %s, and is %s%s", name, before[name], now, meaningOf(name, now))
			changes = append(changes, change{text, isGain(name, before[name], now)})
		}
	}
	return changes
}

const (
	pingGroups = "sysctl net.ipv4.ping_group_range"
	lowestPort = "sysctl net.ipv4.ip_unprivileged_port_start"
	noGroups   = "1 0"
)

func isGain(name, was, now string) bool {
	switch {
	case name == pingGroups:
		return was == noGroups
	case name == lowestPort:
		return numberOf(now) < numberOf(was)
	case name == seccompMode:
		return now == seccompModes["0"]
	case strings.Contains(name, "limit of"):
		return numberOf(now) > numberOf(was)
	}
	return false
}

// numberOf takes any word, such as "unlimited", for the highest number.
func numberOf(value string) uint64 {
	number, err := strconv.ParseUint(value, 10, 64)
	if err != nil {
		return math.MaxUint64
	}
	return number
}

// meaningOf explains the values that do not explain themselves.
func meaningOf(name, value string) string {
	switch {
	case name == pingGroups && value == noGroups:
		return ": ping now needs the capability NET_RAW"
	case name == lowestPort && value != "0":
		return ": a lower port now needs root and the capability NET_BIND_SERVICE"
	}
	return ""
}

func compareSets(what string, before, after sets.Set[string]) []change {
	var changes []change
	if removed := sets.List(before.Difference(after)); len(removed) > 0 {
		changes = append(changes, change{text: what + " removed: " + strings.Join(removed, ", ")})
	}
	if added := sets.List(after.Difference(before)); len(added) > 0 {
		changes = append(changes, change{text: what + " added: " + strings.Join(added, ", "), isGain: true})
	}
	return changes
}
