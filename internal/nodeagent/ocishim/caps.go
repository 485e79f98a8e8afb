package ocishim

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
)

// capabilityNames lists the kernel's capabilities, indexed by bit number.
var capabilityNames = []string{
	"CHOWN", "DAC_OVERRIDE", "DAC_READ_SEARCH", "FOWNER", "FSETID", "KILL", "SETGID", "SETUID", "SETPCAP", "LINUX_IMMUTABLE",
	"NET_BIND_SERVICE", "NET_BROADCAST", "NET_ADMIN", "NET_RAW", "IPC_LOCK", "IPC_OWNER", "SYS_MODULE", "SYS_RAWIO", "SYS_CHROOT",
	"SYS_PTRACE", "SYS_PACCT", "SYS_ADMIN", "SYS_BOOT", "SYS_NICE", "SYS_RESOURCE", "SYS_TIME", "SYS_TTY_CONFIG", "MKNOD", "LEASE",
	"AUDIT_WRITE", "AUDIT_CONTROL", "SETFCAP", "MAC_OVERRIDE", "MAC_ADMIN", "SYSLOG", "WAKE_ALARM", "BLOCK_SUSPEND", "AUDIT_READ",
	"PERFMON", "BPF", "CHECKPOINT_RESTORE",
}

// Bounding returns the capability bounding set from the content of /proc/PID/status. All bits are
// set if it cannot be parsed.
func Bounding(status string) uint64 {
	for line := range strings.Lines(status) {
		if mask, ok := strings.CutPrefix(line, "CapBnd:"); ok {
			if bits, err := strconv.ParseUint(strings.TrimSpace(mask), 16, 64); err == nil {
				return bits
			}
		}
	}
	return math.MaxUint64
}

// bounding returns a function that reports whether a capability is in the bounding set.
func bounding(status string) func(name string) bool {
	bits := Bounding(status)
	return func(name string) bool {
		bit := slices.Index(capabilityNames, strings.TrimPrefix(name, "CAP_"))
		return bit < 0 || bits&(1<<bit) != 0 // leave unknown capabilities to the runtime
	}
}

func ownCapabilities() func(name string) bool {
	status, _ := os.ReadFile("/proc/self/status") // on error, assume that no capability is missing
	return bounding(string(status))
}

// MissingCapabilities returns the capabilities that this node cannot grant to containers, such as
// "SYS_TIME".
func MissingCapabilities() []string {
	return slices.DeleteFunc(slices.Clone(capabilityNames), ownCapabilities())
}

// dropCapabilities removes the capabilities that this node lacks from each of the process's
// capability sets. A privileged container thus gets all available capabilities.
func dropCapabilities(process object, allowed func(string) bool) {
	sets, _ := process["capabilities"].(object)
	for name, set := range sets {
		if wanted, ok := set.([]any); ok {
			sets[name] = slices.DeleteFunc(wanted, func(c any) bool { return !allowed(fmt.Sprint(c)) })
		}
	}
}
