package docker

import (
	"context"
	"net/netip"
	"path"
	"slices"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"github.com/kluster-project/kluster/provider"
)

// facts are what a system node depends on outside its spec.
type facts struct {
	// rootless engines mount /sys so that pods may mount theirs, too, in privileged
	// containers alone. Those have no rights but the engine's user's.
	rootless bool
	// dropCaps must be named as dropped when all are asked for.
	dropCaps []string
	// devices are those that the engine's machine is known to have. Asking for a missing one
	// fails the start; a node creates the others itself when it boots.
	devices []string
	// noCgroupNS: the engine's kernel is known to lack cgroup namespaces.
	noCgroupNS bool
}

// systemFacts looks at the engine and its machine. Engines from API 1.42 on
// take "all" for those they have themselves, and refuse to drop one they lack.
func (p *Provider) systemFacts(ctx context.Context) facts {
	f := facts{dropCaps: withheldCaps()}
	shared, _ := p.shared(ctx) // after an error nothing counts as shared
	if shared.files {
		f.devices = slices.DeleteFunc(whats(devices), func(device string) bool { return !exists(device) })
	}
	f.noCgroupNS = shared.kernel && !exists(path.Join(procDir, "self/ns/cgroup"))
	if info, err := p.info(ctx); err == nil { // else the create fails, and says more
		f.rootless = isRootless(info)
	}
	missing, _ := p.missing(ctx) // nobody can tell yet
	if p.apiBefore("1.42") {
		f.dropCaps = union(missing, f.dropCaps)
	} else {
		f.dropCaps = slices.DeleteFunc(f.dropCaps, func(name string) bool { return slices.Contains(missing, name) })
	}
	return f
}

func union(a, b []string) []string {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}

// grant is something that a system node gets beside capabilities. docs/security.md shows
// these tables.
type grant struct {
	what string // as the engine takes it
	why  string
}

// securityOptions are what an engine confines ordinary containers with, and is told not
// to confine a node with: it is the node's container runtime that confines pods.
var securityOptions = []grant{
	{"seccomp=unconfined", "mounts, namespaces and keyrings: the runtime makes containers, and gives each a list of system calls of its own"},
	{"apparmor=unconfined", "the engine's profile denies every mount"},
	{"label=disable", "the same of SELinux's"},
	{"no-new-privileges=false", "where the engine withholds new privileges from all containers, sudo and ping would fail in pods"},
}

// deviceRules let the node's processes open devices of the host that have a node in
// /dev, or make one: what a privileged pod may.
var deviceRules = []grant{
	{"a *:* rwm", "the runtime gives containers devices by rules of its own, which may not go beyond the node's"},
}

// devices of the host, where it has them.
var devices = []grant{
	{"/dev/kmsg", "the kubelet reads of kills for lack of memory there, and does not start without it"},
	{"/dev/fuse", "file systems in user space: fuse-overlayfs where overlayfs cannot be stacked, and pods"},
	{"/dev/net/tun", "VPNs in pods"},
	{"/dev/kvm", "virtual machines in pods"},
}

// hostFolders of the host, where it has them, that can only be read.
var hostFolders = []grant{
	{"/lib/modules", "modprobe in nodes and pods finds what the host's kernel can load"},
}

// memoryFolders live in memory, and begin empty at each start.
var memoryFolders = []grant{
	{"/run", "systemd, sockets and locks that must not outlive a start"},
	{"/tmp", "as on any machine"},
}

// sysctlsOfIPv6 are the node's own, for it has a network namespace of its own.
var sysctlsOfIPv6 = []struct {
	name, value, why string
}{
	{"net.ipv6.conf.all.disable_ipv6", "0", "some engines turn IPv6 off in containers"},
	{"net.ipv6.conf.all.forwarding", "1", "packets of pods are forwarded, and /proc/sys may be read-only before the node mends it"},
}

func whats(grants []grant) []string {
	var all []string
	for _, g := range grants {
		all = append(all, g.what)
	}
	return all
}

// system adds what systemd and a container runtime need, and nothing that reaches the
// host alone. An engine that lacks a capability itself refuses --privileged altogether,
// which gives more.
func (r *request) system(spec provider.NodeSpec, f facts) {
	h := r.host
	h.UsernsMode = "host" // an engine that maps users would leave the node without rights
	h.SecurityOpt = whats(securityOptions)
	if h.Privileged = spec.Privileged || f.rootless; !h.Privileged {
		h.CapAdd, h.CapDrop = []string{"ALL"}, slices.Clone(f.dropCaps)
	}
	// Empty, not nil: nil asks for the engine's own lists.
	h.MaskedPaths, h.ReadonlyPaths = []string{}, []string{}
	h.DeviceCgroupRules = whats(deviceRules)
	for _, device := range f.devices {
		h.Devices = append(h.Devices, container.DeviceMapping{PathOnHost: device, PathInContainer: device, CgroupPermissions: "rwm"})
	}
	if !f.noCgroupNS {
		h.CgroupnsMode = container.CgroupnsModePrivate
	}
	for _, dir := range whats(hostFolders) {
		if !slices.ContainsFunc(spec.Mounts, func(m provider.Mount) bool { return path.Clean(m.Path) == dir }) {
			// Unlike Binds, this form has the engine reject a missing source; see Provider.create.
			h.Mounts = append(h.Mounts, mount.Mount{Type: mount.TypeBind, Source: dir, Target: dir, ReadOnly: true})
		}
	}
	for _, dir := range whats(memoryFolders) {
		if _, ok := h.Tmpfs[dir]; !ok {
			h.Tmpfs[dir] = ""
		}
	}
	if _, ok := spec.Env["container"]; !ok {
		r.config.Env = append(r.config.Env, "container=docker")
	}
	if slices.ContainsFunc(spec.Addrs, isIPv6) {
		h.Sysctls = map[string]string{}
		for _, s := range sysctlsOfIPv6 {
			h.Sysctls[s.name] = s.value
		}
	}
}

func isIPv6(addr netip.Addr) bool { return addr.Is6() }
