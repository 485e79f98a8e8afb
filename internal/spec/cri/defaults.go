package cri

import "slices"

// Defaults describes what a runtime gives a container that does not ask for it, where runtimes differ.
type Defaults struct {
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
	// Marker is a file by which a process can tell that it is in a container, or "".
	Marker string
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
