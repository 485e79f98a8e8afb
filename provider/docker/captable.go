package docker

// capability describes a Linux capability and whether nodes are granted it.
type capability struct {
	name string
	// withheld is true if nodes do not get the capability, because it affects only the host and no
	// node component needs it.
	withheld bool
	// The reason that nodes need the capability or, if it is withheld, what it would expose.
	why string
}

// capabilities lists the Linux capabilities, indexed by number. A node gets the capabilities that
// systemd, the container runtime and the kubelet need. To support privileged pods, it also gets
// every other capability whose effect is limited to the node. docs/security.md lists the withheld
// ones.
var capabilities = []capability{
	{"CHOWN", false, "runtimes unpack images; containers have it by default"},
	{"DAC_OVERRIDE", false, "root in the node writes other users' files; containers have it by default"},
	{"DAC_READ_SEARCH", false, "backup tools and runtimes open files by handle; pods request it"},
	{"FOWNER", false, "runtimes set modes and timestamps of other users' files; containers have it by default"},
	{"FSETID", false, "unpacking images preserves setgid bits; containers have it by default"},
	{"KILL", false, "systemd and runtimes signal other users' processes; containers have it by default"},
	{"SETGID", false, "services and containers run as other groups"},
	{"SETUID", false, "services and containers run as other users"},
	{"SETPCAP", false, "runtimes drop capabilities from containers"},
	{"LINUX_IMMUTABLE", false, "sets the immutable flag on the node's own files; pods request it"},
	{"NET_BIND_SERVICE", false, "containers have it by default"},
	{"NET_BROADCAST", false, "unused by the kernel"},
	{"NET_ADMIN", false, "configures addresses, routes and firewall rules for the node and its pods"},
	{"NET_RAW", false, "iptables, ping and address announcements; pods request it"},
	{"IPC_LOCK", false, "locks memory, which BPF maps need on old kernels; pods request it"},
	{"IPC_OWNER", false, "accesses the shared memory of the node's pods"},
	{"SYS_MODULE", false, "CNI plugins such as Cilium request it to load host kernel modules; see below"},
	{"SYS_RAWIO", true, "the host's I/O ports and device memory"},
	{"SYS_CHROOT", false, "runtimes call chroot; containers have it by default"},
	{"SYS_PTRACE", false, "the runtime and the kubelet read the /proc entries of containers"},
	{"SYS_PACCT", false, "process accounting inside the node"},
	{"SYS_ADMIN", false, "containers need mounts, namespaces and cgroups"},
	{"SYS_BOOT", true, "replacing the host's kernel (kexec); a node can reboot without it"},
	{"SYS_NICE", false, "the runtime pins containers to CPUs; pods request it"},
	{"SYS_RESOURCE", false, "sets a negative oom_score_adj and raises hard limits; nodes run without it if Docker lacks it"},
	{"SYS_TIME", true, "the host's clock, which all nodes share"},
	{"SYS_TTY_CONFIG", true, "the host's consoles"},
	{"MKNOD", false, "runtimes create device nodes; containers have it by default"},
	{"LEASE", false, "file leases inside the node"},
	{"AUDIT_WRITE", false, "containers have it by default"},
	{"AUDIT_CONTROL", true, "the host kernel's audit rules"},
	{"SETFCAP", false, "unpacking images preserves file capabilities; containers have it by default"},
	{"MAC_OVERRIDE", true, "the host's mandatory access control (Smack)"},
	{"MAC_ADMIN", true, "the host's mandatory access control (AppArmor, SELinux, Smack)"},
	{"SYSLOG", false, "the kubelet reads OOM kills from /dev/kmsg, which hosts often restrict"},
	{"WAKE_ALARM", true, "the host's wake-up alarms"},
	{"BLOCK_SUSPEND", true, "blocking suspend on the host"},
	{"AUDIT_READ", true, "the host kernel's audit log"},
	{"PERFMON", false, "performance monitoring of the node's processes; tracers request it"},
	{"BPF", false, "CNI plugins and tracers use it; requires a Docker version newer than 20.10"},
	{"CHECKPOINT_RESTORE", false, "container checkpoints; requires a Docker version newer than 20.10"},
}

// withheldCaps returns the capabilities that nodes are not granted, with the CAP_ prefix.
func withheldCaps() []string {
	var names []string
	for _, c := range capabilities {
		if c.withheld {
			names = append(names, "CAP_"+c.name)
		}
	}
	return names
}
