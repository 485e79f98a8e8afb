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
	// Possible has the losses that match the container's own words, and Others has all other changes.
	Possible, Others []string
}

// Unseen holds the losses that /proc does not show.
type Unseen struct{ LosesIOUring, LosesTun bool }

// kind is a kind of loss that is known to break workloads.
type kind int

const (
	imageVolume kind = iota + 1
	rawSockets
	otherCapability
	openFiles
	lowPorts
	ioUring
	tunDevice
	markerFile
	mtab
	idInProc
	idInStatus
	seccomp
)

// symptoms matches the messages that each kind of loss causes.
var symptoms = map[kind]*regexp.Regexp{
	imageVolume:     regexp.MustCompile(`(?i)read-only file`),
	rawSockets:      regexp.MustCompile(`(?i)\bping\b|icmp|raw socket`),
	otherCapability: regexp.MustCompile(`(?i)chroot|change root|mknod|setcap|audit`),
	openFiles:       regexp.MustCompile(`(?i)open files|file descriptors|nofile|ulimit|EMFILE`),
	lowPorts:        regexp.MustCompile(`(?i)(bind|listen).*(denied|permitted|EACCES)`),
	ioUring:         regexp.MustCompile(`(?i)io.?uring`),
	tunDevice:       regexp.MustCompile(`(?i)\b(tun|tap)\d*\b`),
	markerFile:      regexp.MustCompile(`(?i)dockerenv|containerenv`),
	mtab:            regexp.MustCompile(`(?i)mtab`),
	idInProc:        regexp.MustCompile(`(?i)container.?id|mountinfo`),
	idInStatus:      regexp.MustCompile(`(docker|containerd|cri-o)://`),
	seccomp:         regexp.MustCompile(`(?i)seccomp`),
}

// kindsOfValues is keyed like Settings.values.
var kindsOfValues = map[string]kind{
	"soft limit of open files": openFiles,
	"hard limit of open files": openFiles,
	lowestPort:                 lowPorts,
	pingGroups:                 rawSockets,
	cgroupName:                 idInProc,
	hostnameSource:             idInProc,
	statusID:                   idInStatus,
	seccompMode:                seccomp,
}

// change is one difference. A gain has no kinds, because it cannot explain a failure.
type change struct {
	text  string
	kinds []kind
	// paths holds the mount points that are gone.
	paths []string
}

func (c change) matches(words string) bool {
	isSymptom := func(k kind) bool { return symptoms[k] != nil && symptoms[k].MatchString(words) }
	isNamed := func(at string) bool { return at != "/" && strings.Contains(words, at) }
	return slices.ContainsFunc(c.kinds, isSymptom) || slices.ContainsFunc(c.paths, isNamed)
}

// Compare sorts the differences between two measurements by a line of the container's own log.
func Compare(before, after *Settings, unseen Unseen, words string) Differences {
	changes := slices.Concat(
		lostVolumes(before, after),
		compareCapabilities(before.capabilities, after.capabilities),
		compareValues(before.values, after.values),
		unseen.changes(after),
		compareSets("marker files", before.markers, after.markers, markerFile),
		compareMounts(before, after),
	)
	if before.hasMtab && !after.hasMtab { // a stand-in does not show whether the image has its own
		changes = append(changes, change{text: "the runtime no longer creates " + mtabFile, kinds: []kind{mtab}})
	}

	var found Differences
	for _, c := range changes {
		if c.matches(words) {
			found.Possible = append(found.Possible, c.text)
		} else {
			found.Others = append(found.Others, c.text)
		}
	}
	return found
}

func (u Unseen) changes(after *Settings) []change {
	var changes []change
	if u.LosesIOUring && after.values[seccompMode] == seccompModes["2"] {
		changes = append(changes, change{text: "the RuntimeDefault seccomp profile no longer allows io_uring", kinds: []kind{ioUring}})
	}
	if u.LosesTun {
		changes = append(changes, change{text: "the OCI runtime no longer allows the device /dev/net/tun", kinds: []kind{tunDevice}})
	}
	return changes
}

func lostVolumes(before, after *Settings) []change {
	if after.isPartial {
		return nil
	}
	return xslices.Map(sets.List(before.declared.Difference(after.declared)), func(dir string) change {
		text := "the image's VOLUME " + dir + " was a writable mount, and is part of the root file system"
		return change{text: text, kinds: []kind{imageVolume}, paths: []string{dir}}
	})
}

func compareCapabilities(before, after sets.Set[string]) []change {
	if before.Has("NET_RAW") && !after.Has("NET_RAW") {
		return compareSets("capabilities", before, after, otherCapability, rawSockets)
	}
	return compareSets("capabilities", before, after, otherCapability)
}

// CompareMounts describes how two mount tables differ.
func CompareMounts(before, after *Settings) []string {
	changes := slices.Concat(lostVolumes(before, after), compareMounts(before, after))
	return xslices.Map(changes, func(c change) string { return c.text })
}

func compareMounts(before, after *Settings) []change {
	changes := compareSets("mounts", before.mounts, after.mounts)
	for _, removed := range sets.List(before.mounts.Difference(after.mounts)) {
		changes[0].paths = append(changes[0].paths, strings.TrimSuffix(removed, readOnlySuffix))
	}
	for _, at := range slices.Sorted(maps.Keys(before.mountKinds)) {
		if was, now := before.mountKinds[at], after.mountKinds[at]; now != "" && now != was {
			changes = append(changes, change{text: fmt.Sprintf("the mount %s was (%s), and is (%s)", at, was, now)})
		}
	}
	return changes
}

func compareValues(before, after map[string]string) []change {
	var changes []change
	for _, name := range slices.Sorted(maps.Keys(before)) {
		now, exists := after[name]
		if !exists || now == before[name] {
			continue
		}
		c := change{text: fmt.Sprintf("%s was %s, and is %s%s", name, before[name], now, meaningOf(name, now))}
		if !isGain(name, before[name], now) {
			c.kinds = []kind{kindsOfValues[name]}
		}
		changes = append(changes, c)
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
	case kindsOfValues[name] == openFiles:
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

// compareSets returns the removals first. They have the given kinds.
func compareSets(what string, before, after sets.Set[string], kinds ...kind) []change {
	var changes []change
	if removed := sets.List(before.Difference(after)); len(removed) > 0 {
		changes = append(changes, change{text: what + " removed: " + strings.Join(removed, ", "), kinds: kinds})
	}
	if added := sets.List(after.Difference(before)); len(added) > 0 {
		changes = append(changes, change{text: what + " added: " + strings.Join(added, ", ")})
	}
	return changes
}
