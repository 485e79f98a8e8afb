package cri

import (
	"slices"
	"strings"
)

// Features describes what a runtime gives a container, where runtimes or their versions differ.
type Features struct {
	// CDI is true if the runtime injects CDI devices, and NRI if plugins can connect to NRISocket.
	CDI, NRI bool
	// ImageVolumes and UserNamespaces are true if pods can use those features.
	ImageVolumes, UserNamespaces bool
	// Limitations is text to show to users.
	Limitations []string
	// Capabilities lists those beyond the ones that all runtimes give.
	Capabilities []string
	// LowPorts is true if a process needs no capability to listen on a port below 1024.
	LowPorts bool
	// Ping is true if a process needs no capability to open an ICMP socket.
	Ping bool
	// DeclaredVolumes is true if each VOLUME of the image gets a writable mount.
	DeclaredVolumes bool
	// ShortNames is true if an image name without a registry always means Docker Hub.
	ShortNames bool
	// OpenFiles is the limit on open files as a value of systemd's LimitNOFILE, or "" for 1,024.
	OpenFiles string
	// IOUring is true if the RuntimeDefault seccomp profile permits io_uring.
	IOUring bool
	// Tun is true if a container can open /dev/net/tun.
	Tun bool
	// Mtab is true if the runtime creates /etc/mtab in a container.
	Mtab bool
	// KeepsImageNames is true if a pod's status does not add "docker.io/library" to the name of an image.
	KeepsImageNames bool
	// LogFormat is the format of the files in /var/log/pods, as text to show to users.
	LogFormat string
}

const criLogFormat = "the CRI format"

// dockerCapabilities are the default capabilities of Docker Engine and containerd that CRI-O lacks.
var dockerCapabilities = []string{"AUDIT_WRITE", "MKNOD", "NET_RAW", "SETFCAP", "SYS_CHROOT"}

// OrderDropIn is the name of the systemd drop-ins in which kluster orders the units of a runtime.
const OrderDropIn = "10-kluster-runtime.conf"

// SettingPaths returns the files and directories that configure the runtime, including its systemd units.
func (r Runtime) SettingPaths() []string {
	paths := slices.Clone(r.ConfigLocations)
	for _, unit := range r.Units {
		paths = append(paths, "/etc/systemd/system/"+unit+".d")
	}
	return paths
}

// dockerCAs holds the CAs of registries for Docker Engine.
const dockerCAs = "/etc/docker/certs.d"

// SettingPaths is like that of Runtime. A containerd with a default for config_path also reads Docker's CAs.
func (c Choice) SettingPaths() []string {
	paths := c.Runtime.SettingPaths()
	if c.Name == Containerd && !(Settings{Versions: c.Versions}).containerdSchema().noDefaultHosts {
		return append(paths, dockerCAs)
	}
	return paths
}

// Owns reports whether a path of the node is one of the runtime's sockets, or in one of its directories.
func (r Runtime) Owns(nodePath string) bool {
	for _, own := range slices.Concat(r.MountableSockets, r.MountableDirs) {
		if nodePath == own || strings.HasPrefix(nodePath, own+"/") {
			return true
		}
	}
	return false
}
