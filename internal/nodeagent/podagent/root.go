package podagent

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// newRoot is where the root file system is assembled.
const newRoot = "/.kluster/root"

// mountRoot switches the root file system to an overlayfs. The lower layer is the image, and the
// upper layer is on the node's volume. Writes then survive pod recreation, just as they survive the
// restart of a Docker container.
func (m *machine) mountRoot() error {
	if err := unix.Mount("", "/", "", unix.MS_PRIVATE|unix.MS_REC, ""); err != nil {
		return err
	}
	upper, work := nodespec.PodDisk+"/root", nodespec.PodDisk+"/work"
	if err := errors.Join(os.MkdirAll(upper, 0o755), os.MkdirAll(work, 0o755)); err != nil {
		return err
	}
	// A recreated pod gets a new copy of the image, so the upper layer must not refer to inodes in
	// the lower layer.
	options := "lowerdir=/,upperdir=" + upper + ",workdir=" + work + ",index=off,metacopy=off,xino=off"
	if err := mount("overlay", "/", "overlay", 0, options); err != nil {
		return fmt.Errorf("the node's volume must support overlayfs (ext4 and XFS do, NFS and FUSE do not): %w", err)
	}
	if err := m.mountDirs(); err != nil {
		return err
	}
	// Unlike chroot, pivot_root also applies to later execs into the pod.
	if err := os.Chdir(newRoot); err != nil {
		return err
	}
	if err := unix.PivotRoot(".", "."); err != nil {
		return fmt.Errorf("pivot_root: %w", err)
	}
	return errors.Join(unix.Unmount(".", unix.MNT_DETACH), os.Chdir("/"))
}

func (m *machine) mountDirs() error {
	var errs []error
	for _, dir := range []string{"/proc", "/sys", "/dev"} {
		errs = append(errs, mount(dir, dir, "", unix.MS_BIND|unix.MS_REC, ""))
	}
	// The node uses these directories as overlayfs layers. overlayfs nests at most two deep, and the
	// new root is already at that limit, so bind-mount them directly from the image.
	for _, dir := range m.FromImage {
		errs = append(errs, mount(dir, dir, "", unix.MS_BIND, ""), mount("", dir, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY, ""))
	}
	for _, dir := range slices.Sorted(slices.Values(m.Volumes)) {
		from := nodespec.PodDisk + "/volumes" + dir
		errs = append(errs, os.MkdirAll(from, 0o755), mount(from, dir, "", unix.MS_BIND, ""))
	}
	for _, dir := range m.Tmpfs {
		errs = append(errs, mount("tmpfs", dir, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, modeOf(dir)))
	}
	return errors.Join(errs...)
}

// modeOf returns the tmpfs option that preserves dir's mode from the image.
func modeOf(dir string) string {
	var st unix.Stat_t
	if unix.Stat(dir, &st) != nil {
		return ""
	}
	return fmt.Sprintf("mode=%o", st.Mode&0o7777)
}

// mount mounts source on dir in the new root.
func mount(source, dir, kind string, flags uintptr, options string) error {
	if err := os.MkdirAll(newRoot+dir, 0o755); err != nil {
		return err
	}
	if err := unix.Mount(source, newRoot+dir, kind, flags, options); err != nil {
		return fmt.Errorf("mounting %s: %w", dir, err)
	}
	return nil
}
