package nodeimage

import (
	"embed"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// rootFiles holds the files that kluster adds to a node. Files in bin directories are made
// executable.
//
//go:embed all:rootfs
var rootFiles embed.FS

// masked lists the systemd units that are useless in a container or harmful to the host.
var masked = []string{
	"apt-daily.service", "apt-daily.timer", "apt-daily-upgrade.service", "apt-daily-upgrade.timer", "console-getty.service",
	"conntrackd.service", "dev-hugepages.mount", "dev-mqueue.mount", "dpkg-db-backup.timer", "dpkg-db-backup.service",
	"e2scrub_all.timer", "e2scrub_reap.service", "fstrim.timer", "getty.target", "getty@.service", "haproxy.service",
	"kmod-static-nodes.service", "ldconfig.service", "modprobe@.service", "proc-sys-fs-binfmt_misc.automount",
	"proc-sys-fs-binfmt_misc.mount", "sys-fs-fuse-connections.mount", "sys-kernel-config.mount", "sys-kernel-debug.mount",
	"sys-kernel-tracing.mount", "systemd-binfmt.service", "systemd-firstboot.service", "systemd-hwdb-update.service",
	"systemd-journal-catalog-update.service", "systemd-journal-flush.service", "systemd-logind.service", "systemd-machine-id-commit.service",
	"systemd-modules-load.service", "systemd-networkd.service", "systemd-networkd.socket", "systemd-networkd-wait-online.service",
	"systemd-network-generator.service", "systemd-pstore.service", "systemd-random-seed.service", "systemd-remount-fs.service",
	"systemd-resolved.service", "systemd-rfkill.service", "systemd-rfkill.socket", "systemd-sysusers.service", "systemd-timesyncd.service",
	"systemd-udev-settle.service", "systemd-udev-trigger.service", "systemd-udevd.service", "systemd-udevd-control.socket",
	"systemd-udevd-kernel.socket", "systemd-update-done.service", "systemd-update-utmp.service", "systemd-update-utmp-runlevel.service",
	"systemd-tmpfiles-clean.timer", "systemd-initctl.socket", "systemd-ask-password-console.path", "systemd-ask-password-wall.path",
	"systemd-oomd.service", "systemd-vconsole-setup.service", "systemd-boot-system-token.service", "wpa_supplicant.service",
}

// maskedGenerators lists the systemd generators to disable. On every start and reload, they would
// create units from the host's disks, consoles and kernel command line.
var maskedGenerators = []string{
	"cryptsetup", "debug", "getty", "gpt-auto", "hibernate-resume", "integritysetup", "run", "system-update", "veritysetup",
}

// enabled lists the systemd units that are enabled in the image. The container runtime's units are
// not listed, because the node enables them at boot.
var enabled = []string{"keepalived.service", "kubelet.service", "kluster-api-proxy.service", "kluster-booted.service", "kluster-bootstrap.service", "kluster-devices.service", "kluster-network.service"}

// rootLinks maps additional symlinks in a node to their targets.
var rootLinks = map[string]string{
	"opt/cni/bin/kluster-ipam":               "/usr/local/sbin/kluster-oci",
	"usr/local/sbin/kluster-oci-crun":        "kluster-oci",
	"etc/systemd/system/default.target":      "/usr/lib/systemd/system/multi-user.target",
	"etc/mtab":                               "../proc/self/mounts",
	"etc/systemd/system/ctrl-alt-del.target": "/dev/null",
	"etc/systemd/system/rescue.target":       "/dev/null",
	"etc/systemd/system/emergency.target":    "/dev/null",

	// Scripts written for kind expect to edit these files at kind's paths.
	"etc/systemd/system/containerd.service":                "/usr/lib/systemd/system/containerd.service",
	"etc/systemd/system/kubelet.service":                   "/usr/lib/systemd/system/kubelet.service",
	"etc/systemd/system/kubelet.service.d/10-kubeadm.conf": "/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf",
}

// RootEntry is a file or symlink in the rootfs layer.
type RootEntry struct {
	Name, Text, Link string
	Mode             int64
}

// RootEntries returns the entries of the rootfs layer, sorted by name.
func RootEntries() []RootEntry {
	var out []RootEntry
	// Reading embedded files cannot fail.
	_ = fs.WalkDir(rootFiles, "rootfs", func(name string, d fs.DirEntry, _ error) error {
		if d.IsDir() {
			return nil
		}
		data, _ := rootFiles.ReadFile(name)
		mode := int64(0o644)
		if strings.HasSuffix(path.Dir(name), "bin") {
			mode = 0o755
		}
		out = append(out, RootEntry{Name: strings.TrimPrefix(name, "rootfs/"), Text: string(data), Mode: mode})
		return nil
	})
	for _, u := range masked {
		out = append(out, RootEntry{Name: "etc/systemd/system/" + u, Link: "/dev/null"})
	}
	for _, g := range maskedGenerators {
		out = append(out, RootEntry{Name: "etc/systemd/system-generators/systemd-" + g + "-generator", Link: "/dev/null"})
	}
	for _, u := range enabled {
		out = append(out, RootEntry{Name: "etc/systemd/system/multi-user.target.wants/" + u, Link: "/usr/lib/systemd/system/" + u})
	}
	for name, target := range rootLinks {
		out = append(out, RootEntry{Name: name, Link: target})
	}
	slices.SortFunc(out, func(a, b RootEntry) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// rootDirs lists the empty directories of a node, other than those of container runtimes.
var rootDirs = []string{
	"etc/cni/net.d", "etc/kluster", "etc/kubernetes/manifests", "var/lib/kubelet", "var/lib/etcd",
	"var/log/apt", "var/log/containers", "var/log/pods", "var/local-path-provisioner", "usr/libexec/kubernetes/kubelet-plugins/volume/exec",
}

// AllDirs returns the empty directories of a node, including those of every container runtime.
func AllDirs() []string { return slices.Concat(rootDirs, cri.Volumes(cri.Names()...)) }

func rootfsDigest() string {
	return DigestOf(encode.JSON(struct {
		Entries []RootEntry
		Dirs    []string
	}{RootEntries(), AllDirs()}))
}
