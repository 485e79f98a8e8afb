package containerenv

import (
	"errors"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/sys/capability"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// Settings are the measured settings of a container.
type Settings struct {
	capabilities sets.Set[string]
	// mounts holds the mount points. Read-only ones have a suffix.
	mounts sets.Set[string]
	// declared holds the mount points of the image's VOLUME instructions.
	declared sets.Set[string]
	// isPartial is true if declared is unknown, because a stand-in has another image.
	isPartial bool
	// markers holds the files by which a process can tell its runtime.
	markers sets.Set[string]
	hasMtab bool
	// mountKinds describes each mount point, also those of the pod's volumes, as in "ro, slave".
	mountKinds map[string]string
	// values holds all others, by names such as "sysctl net.core.somaxconn".
	values map[string]string
}

// These are keys of Settings.values.
const (
	seccompMode    = "seccomp"
	cgroupName     = "the name in /proc/self/cgroup"
	hostnameSource = "the source of /etc/hostname in /proc/self/mountinfo"
	statusID       = "the container ID in the pod's status"
	statusImage    = "the image name in the pod's status"
)

const (
	mtabFile       = "/etc/mtab"
	readOnlySuffix = " (read-only)"
)

var (
	// volatile matches the sysctls that differ between any two pods: counters, keys and interfaces.
	volatile = regexp.MustCompile(`_count$|_key$|_secret$|\.neigh\.|\.conf\.(veth|cali|lxc)`)
	// declaredVolume matches the source of the mount for an image's VOLUME.
	declaredVolume = regexp.MustCompile(`/volumes/[0-9a-f]{64}(/_data)?$|/userdata/mounts/`)
	// userEntry matches the files that CRI-O mounts for the image's user, which a stand-in does not have.
	userEntry = regexp.MustCompile(`/userdata/(passwd|group)$`)
	// productFile matches the DMI files that kluster itself covers, on the runtimes that have hooks.
	productFile = regexp.MustCompile(`^/sys/.*/dmi/id/product_(name|uuid)$`)
	// podOrContainerID matches what differs between any two pods in a path.
	podOrContainerID = regexp.MustCompile(`[0-9a-f]{64}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
	// limitLine matches a line such as "Max open files   1024   524288   files".
	limitLine = regexp.MustCompile(`^Max (.+?)\s{2,}(\S+)\s+(\S+)`)

	seccompModes = map[string]string{"0": "off", "1": "strict", "2": "filtered"}
)

// markerFiles returns the marker files of all runtimes.
func markerFiles() []string {
	return xslices.Distinct(xslices.Map(cri.All(), func(r cri.Runtime) string { return r.Marker }))
}

// parse reads lines of the form "FILE:LINE" from /proc, and the paths of markers below /proc/PID/root. It
// leaves out the mounts below the pod's volumes, which the node adds and removes.
func parse(out string, volumes []corev1.VolumeMount) (*Settings, error) {
	s := &Settings{
		mounts: sets.New[string](), declared: sets.New[string](), markers: sets.New[string](), values: map[string]string{},
		mountKinds: map[string]string{},
	}
	for line := range strings.Lines(out) {
		file, text, _ := strings.Cut(strings.TrimSpace(line), ":")
		sysctl, isSysctl := strings.CutPrefix(file, "/proc/sys/")
		_, marker, isMarker := strings.Cut(file, "/root/")
		switch {
		case isSysctl:
			s.addSysctl(strings.ReplaceAll(sysctl, "/", "."), text)
		case isMarker && "/"+marker == mtabFile:
			s.hasMtab = true
		case isMarker:
			s.markers.Insert("/" + marker)
		case path.Base(file) == "cgroup":
			s.addCgroup(text)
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

// addReported adds what the runtime puts into the pod's status, where controllers and agents read it.
func (s *Settings) addReported(c corev1.ContainerStatus) {
	s.values[statusID] = podOrContainerID.ReplaceAllString(c.ContainerID, "ID")
	s.values[statusImage] = c.Image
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
		s.values[seccompMode] = seccompModes[value]
	case "Seccomp_filters": // the node itself may have one
		s.values["number of seccomp filters"] = value
	case "NoNewPrivs":
		s.values["no_new_privs"] = value
	}
}

// addCgroup reads a line such as "4:memory:/kubepods/pod1/crio-ID". Many libraries find the container's ID there.
func (s *Settings) addCgroup(line string) {
	if strings.Contains(line, ":memory:") || strings.HasPrefix(line, "0::") && s.values[cgroupName] == "" {
		_, dir, _ := strings.Cut(line, ":/")
		s.values[cgroupName] = podOrContainerID.ReplaceAllString(path.Base("/"+dir), "ID")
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
	if userEntry.MatchString(source) || productFile.MatchString(at) || slices.Contains(markerFiles(), at) {
		return
	}
	if declaredVolume.MatchString(source) {
		s.declared.Insert(at)
		return
	}
	if at == "/etc/hostname" { // the other place in which libraries look for the container's ID
		s.values[hostnameSource] = podOrContainerID.ReplaceAllString(lastElements(source, 3), "ID")
	}
	for _, v := range volumes {
		dir := path.Clean(v.MountPath)
		if cluster.Within(at, dir) || cluster.Within("/var"+at, dir) { // /var/run is often a symlink
			if at == dir {
				s.mountKinds[at] = options[:2] + ", " + propagationOf(line)
			}
			return
		}
	}
	s.mountKinds[at] = propagationOf(line) // mounts says whether it is read-only
	if strings.HasPrefix(options, "ro") {
		at += readOnlySuffix
	}
	s.mounts.Insert(at)
}

// propagationOf reads the optional fields of a line of mountinfo. They say whether it receives the node's new mounts.
func propagationOf(line string) string {
	optional, _, _ := strings.Cut(line, " - ")
	switch {
	case strings.Contains(optional, " shared:"):
		return "shared"
	case strings.Contains(optional, " master:"):
		return "slave"
	}
	return "private"
}

// lastElements shortens a path, whose start depends on the host.
func lastElements(file string, count int) string {
	elements := strings.Split(file, "/")
	return strings.Join(elements[max(0, len(elements)-count):], "/")
}
