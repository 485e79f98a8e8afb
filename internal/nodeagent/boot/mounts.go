package boot

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const cgroupDir = "/sys/fs/cgroup"

// makeCgroupsWritable remounts /sys/fs/cgroup and its submounts read-write. It leaves /sys itself
// read-only, which tells systemd not to manage devices.
func makeCgroupsWritable(_ context.Context, m *Machine) error {
	mounts, err := m.mounts()
	if err != nil {
		return err
	}
	if err := remountSys(m, mounts, false); err != nil {
		return err
	}
	for _, mp := range mounts {
		if !within(mp.Mountpoint, cgroupDir) || flagsOf(mp)&unix.MS_RDONLY == 0 {
			continue
		}
		flags := unix.MS_REMOUNT | unix.MS_BIND | flagsOf(mp)&^unix.MS_RDONLY
		if err := m.Kernel.Mount("", m.path(mp.Mountpoint), "", flags, ""); err != nil {
			return err
		}
	}
	return remountSys(m, mounts, true)
}

// remountSys remounts /sys read-only or read-write. It ignores errors in a user namespace, where
// the remount is neither permitted nor needed.
func remountSys(m *Machine, mounts []*mountinfo.Info, readOnly bool) error {
	for _, mp := range mounts {
		if mp.Mountpoint != "/sys" {
			continue
		}
		flags := unix.MS_REMOUNT | flagsOf(mp)&^unix.MS_RDONLY
		if readOnly {
			flags |= unix.MS_RDONLY
		}
		if err := m.Kernel.Mount("", m.path("/sys"), "", flags, ""); err != nil && !m.inUserNamespace() {
			return err
		}
	}
	return nil
}

// aufsMagic is the file system type of aufs.
const aufsMagic = 0x61756673

// fixMountBinaries changes the owner of mount and umount to root and clears their setuid bits. On
// aufs it then syncs, or running the binaries would fail with "text file busy".
func fixMountBinaries(_ context.Context, m *Machine) error {
	for _, binary := range []string{"/usr/bin/mount", "/usr/bin/umount"} {
		path := m.path(binary)
		info, err := os.Stat(path)
		if os.IsNotExist(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("checking %s: %w", binary, err)
		}
		if err := os.Chown(path, 0, 0); err != nil {
			return fmt.Errorf("taking ownership of %s: %w", binary, err)
		}
		if err := os.Chmod(path, info.Mode().Perm()); err != nil {
			return fmt.Errorf("clearing the setuid bit of %s: %w", binary, err)
		}
		if kind, err := m.Kernel.FilesystemType(path); err == nil && kind == aufsMagic {
			unix.Sync()
		}
	}
	return nil
}

// shareMounts sets shared propagation on all of the node's mounts. It first disconnects the node's
// volumes from the host by making them private. The container engine may have shared them with the
// host, in which case pod mounts would leak to the host and prevent removal of the volumes.
func shareMounts(_ context.Context, m *Machine) error {
	mounts, err := m.mounts()
	if err != nil {
		return err
	}
	for _, volume := range slices.Concat(nodespec.Volumes, cri.Volumes(cri.Names()...)) {
		if !mounted(mounts, volume) {
			continue
		}
		if err := m.Kernel.Mount("", m.path(volume), "", unix.MS_PRIVATE, ""); err != nil {
			return fmt.Errorf("making mount %s private: %w", volume, err)
		}
	}
	return m.Kernel.Mount("", m.path("/"), "", unix.MS_SHARED|unix.MS_REC, "")
}

// bind bind-mounts source on target, unless target is already a mount point.
func (m *Machine) bind(source, target string, readOnly bool) error {
	if mounts, err := m.mounts(); err != nil || mounted(mounts, target) {
		return err
	}
	if err := m.Kernel.Mount(m.path(source), m.path(target), "", unix.MS_BIND, ""); err != nil || !readOnly {
		return err
	}
	return m.Kernel.Mount("", m.path(target), "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY, "")
}
