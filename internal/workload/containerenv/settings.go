package containerenv

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/sys/capability"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/cluster/innode"
)

// Settings are the measured settings of a container.
type Settings struct {
	capabilities sets.Set[string]
	// mounts holds the mount points. Read-only ones have a suffix.
	mounts sets.Set[string]
	// values holds all others, by names such as "sysctl net.core.somaxconn".
	values map[string]string
}

var (
	// volatile matches the sysctls that differ between any two pods: counters, keys and interfaces.
	volatile = regexp.MustCompile(`_count$|_key$|_secret$|\.neigh\.|\.conf\.(veth|cali|lxc)`)
	// fromImage matches the sources of mounts that depend on the image, which a stand-in does not have:
	// the volumes that it declares, and the entries that CRI-O adds for its user.
	fromImage = regexp.MustCompile(`/volumes/[0-9a-f]{64}(/_data)?$|/userdata/(passwd|group)$`)
	// limitLine matches a line such as "Max open files   1024   524288   files".
	limitLine = regexp.MustCompile(`^Max (.+?)\s{2,}(\S+)\s+(\S+)`)

	seccompModes = map[string]string{"0": "off", "1": "strict", "2": "filtered"}
)

// parse reads lines of the form "FILE:LINE" from /proc. It leaves out the mounts of volumes, which do
// not depend on the runtime.
func parse(out string, volumes []corev1.VolumeMount) (*Settings, error) {
	s := &Settings{mounts: sets.New[string](), values: map[string]string{}}
	for line := range strings.Lines(out) {
		file, text, _ := strings.Cut(strings.TrimSpace(line), ":")
		sysctl, isSysctl := strings.CutPrefix(file, "/proc/sys/")
		switch {
		case isSysctl:
			s.addSysctl(strings.ReplaceAll(sysctl, "/", "."), text)
		case path.Base(file) == "status":
			s.addStatus(text)
		case path.Base(file) == "limits":
			s.addLimit(text)
		case path.Base(file) == "mountinfo":
			s.addMount(text, volumes)
		}
	}
	if s.capabilities == nil || len(s.mounts) == 0 {
		return nil, errors.New("the container has exited")
	}
	return s, nil
}

func (s *Settings) addSysctl(name, value string) {
	if !volatile.MatchString(name) {
		s.values["sysctl "+name] = strings.Join(strings.Fields(value), " ")
	}
}

func (s *Settings) addStatus(line string) {
	key, value, _ := strings.Cut(line, ":\t")
	switch key {
	case "CapBnd": // unlike the effective set, it does not depend on the user
		bits, _ := strconv.ParseUint(value, 16, 64)
		s.capabilities = sets.New[string]()
		for _, c := range capability.ListKnown() {
			if bits&(1<<c) != 0 {
				s.capabilities.Insert(strings.ToUpper(c.String()))
			}
		}
	case "Seccomp":
		s.values["seccomp"] = seccompModes[value]
	case "Seccomp_filters": // the node itself may have one
		s.values["number of seccomp filters"] = value
	case "NoNewPrivs":
		s.values["no_new_privs"] = value
	}
}

func (s *Settings) addLimit(line string) {
	if match := limitLine.FindStringSubmatch(line); match != nil {
		s.values["soft limit of "+match[1]] = match[2]
		s.values["hard limit of "+match[1]] = match[3]
	}
}

func (s *Settings) addMount(line string, volumes []corev1.VolumeMount) {
	fields := strings.Fields(line)
	if len(fields) < 6 {
		return
	}
	source, at, options := fields[3], fields[4], fields[5]
	if fromImage.MatchString(source) {
		return
	}
	for _, v := range volumes {
		dir := path.Clean(v.MountPath)
		if innode.Within(at, dir) || innode.Within("/var"+at, dir) { // /var/run is often a symlink
			return
		}
	}
	if strings.HasPrefix(options, "ro") {
		at += " (read-only)"
	}
	s.mounts.Insert(at)
}

// Compare describes the differences between two measurements, one per line.
func Compare(before, after *Settings) []string {
	lines := compareSets("capabilities", before.capabilities, after.capabilities)
	for _, name := range slices.Sorted(maps.Keys(before.values)) {
		if now, exists := after.values[name]; exists && now != before.values[name] {
			lines = append(lines, fmt.Sprintf("%s was %s, and is %s", name, before.values[name], now))
		}
	}
	return append(lines, compareSets("mounts", before.mounts, after.mounts)...)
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
