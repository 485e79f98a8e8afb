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

// facts holds the host properties needed to create a container that runs systemd.
type facts struct {
	// rootless is true for a rootless engine. The node must then be privileged, or its pods cannot mount
	// /sys. This is safe, because the node has no more privileges than the daemon's user.
	rootless bool
	// dropCaps lists the capabilities to drop after adding "ALL".
	dropCaps []string
	// devices lists the devices known to exist on the Docker host. Only these are requested, because a
	// missing device makes the container fail to start. The node creates the others at boot.
	devices []string
	// noCgroupNS is true if the daemon's kernel is known to lack cgroup namespaces.
	noCgroupNS bool
	// missingDirs lists the hostDirs that the host lacks and that Podman would try to create.
	missingDirs []string
	unmask      []string // see traits
}

// systemFacts inspects the daemon and its host. If the daemon lacks a capability, CapDrop must list
// it before API 1.42, and must not list it from 1.42 on.
func (p *Provider) systemFacts(ctx context.Context) facts {
	f := facts{dropCaps: withheldCaps(), unmask: p.traits.unmask}
	shared, _ := p.shared(ctx) // on error, assume nothing is shared
	if shared.files {
		f.devices = slices.DeleteFunc(grantValues(devices), func(device string) bool { return !exists(device) })
		f.missingDirs = slices.DeleteFunc(grantValues(hostDirs), exists)
	}
	f.noCgroupNS = shared.kernel && !exists(path.Join(procDir, "self/ns/cgroup"))
	if info, err := p.info(ctx); err == nil { // on error, ContainerCreate fails with a better message
		f.rootless = isRootless(info)
	}
	missing, _ := p.missing(ctx) // best effort: the capability probe may need a local image
	if !p.limitsCaps() {
		f.dropCaps = union(missing, f.dropCaps)
	} else {
		f.dropCaps = slices.DeleteFunc(f.dropCaps, func(name string) bool { return slices.Contains(missing, name) })
	}
	return f
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// grant is a privilege or resource, other than a capability, given to containers that run systemd.
// docs/security.md contains a copy of the tables below.
type grant struct {
	what string // in Docker's syntax
	why  string
}

// securityOptions turns off Docker's default confinement. The node's own container runtime confines
// the pods.
var securityOptions = []grant{
	{"seccomp=unconfined", "the runtime needs mounts, namespaces and keyrings to create containers, and applies its own seccomp profiles to them"},
	{"apparmor=unconfined", "Docker's AppArmor profile denies all mounts"},
	{"label=disable", "Docker's SELinux policy also denies mounts"},
	{"no-new-privileges=false", "sudo and ping would fail in pods if Docker sets no-new-privileges by default"},
}

// deviceRules lets the node's processes create and open any host device, as a privileged pod can.
var deviceRules = []grant{
	{"a *:* rwm", "the runtime sets its own device rules for containers, and they cannot exceed the node's"},
}

// devices are passed to the node if the host has them.
var devices = []grant{
	{"/dev/kmsg", "the kubelet reads OOM kills from it and does not start without it"},
	{"/dev/fuse", "FUSE in pods, and fuse-overlayfs where overlayfs cannot be nested"},
	{"/dev/net/tun", "VPNs in pods"},
	{"/dev/kvm", "virtual machines in pods"},
}

// hostDirs are mounted read-only if the host has them.
var hostDirs = []grant{
	{"/lib/modules", "lets modprobe in nodes and pods find the host's kernel modules"},
}

// tmpfsDirs are tmpfs mounts, so they are empty on every start.
var tmpfsDirs = []grant{
	{"/run", "systemd state, sockets and locks must not survive a restart"},
	{"/tmp", "temporary files, as on a regular machine"},
}

// ipv6Sysctls affect only the node's network namespace.
var ipv6Sysctls = []struct {
	name, value, why string
}{
	{"net.ipv6.conf.all.disable_ipv6", "0", "some Docker versions disable IPv6 in containers"},
	{"net.ipv6.conf.all.forwarding", "1", "the node forwards pod traffic, and /proc/sys may be read-only until the node remounts it"},
}

func grantValues(grants []grant) []string {
	var all []string
	for _, g := range grants {
		all = append(all, g.what)
	}
	return all
}

// system grants the privileges that systemd and a container runtime need. It avoids --privileged by
// default, which grants too much and fails if the daemon lacks a capability.
func (r *request) system(spec provider.NodeSpec, f facts) {
	h := r.host
	h.UsernsMode = "host" // userns-remap would leave the node without root privileges
	h.SecurityOpt = append(grantValues(securityOptions), f.unmask...)
	h.PidsLimit = new(int64(-1)) // Podman's default of 2048 would apply to the node and all of its pods
	h.Privileged = spec.Privileged || f.rootless
	if !h.Privileged {
		h.CapAdd, h.CapDrop = []string{"ALL"}, slices.Clone(f.dropCaps)
	}
	// Use empty slices, because nil would select Docker's default paths.
	h.MaskedPaths, h.ReadonlyPaths = []string{}, []string{}
	if !f.rootless { // only root can set device rules, and rootless Podman rejects them
		h.DeviceCgroupRules = grantValues(deviceRules)
	}
	for _, device := range union(f.devices, spec.Devices) {
		h.Devices = append(h.Devices, container.DeviceMapping{PathOnHost: device, PathInContainer: device, CgroupPermissions: "rwm"})
	}
	if !f.noCgroupNS {
		h.CgroupnsMode = container.CgroupnsModePrivate
	}
	for _, dir := range grantValues(hostDirs) {
		if !slices.Contains(f.missingDirs, dir) && !slices.ContainsFunc(spec.Mounts, func(m provider.Mount) bool { return path.Clean(m.Path) == dir }) {
			// Use Mounts, because Binds would create a missing host directory. With Mounts, Docker returns
			// an error instead, and Provider.create retries without the mount.
			h.Mounts = append(h.Mounts, mount.Mount{Type: mount.TypeBind, Source: dir, Target: dir, ReadOnly: true})
		}
	}
	for _, dir := range grantValues(tmpfsDirs) {
		if _, ok := h.Tmpfs[dir]; !ok {
			h.Tmpfs[dir] = ""
		}
	}
	if _, ok := spec.Env["container"]; !ok {
		r.config.Env = append(r.config.Env, "container=docker")
	}
	if slices.ContainsFunc(spec.Addrs, netip.Addr.Is6) {
		h.Sysctls = map[string]string{}
		for _, s := range ipv6Sysctls {
			h.Sysctls[s.name] = s.value
		}
	}
}
