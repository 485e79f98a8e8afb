package podagent

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/nodespec"
)

// newRoot is where the root file system is put together.
const newRoot = "/.kluster/root"

// mountRoot makes the root an overlay of the image whose changes lie on the disk. Whatever is
// written anywhere in the node then outlives the pod, as it outlives the stop of a container.
func (m *machine) mountRoot() error {
	if err := unix.Mount("", "/", "", unix.MS_PRIVATE|unix.MS_REC, ""); err != nil {
		return err
	}
	upper, work := nodespec.PodDisk+"/root", nodespec.PodDisk+"/work"
	if err := errors.Join(os.MkdirAll(upper, 0o755), os.MkdirAll(work, 0o755)); err != nil {
		return err
	}
	// Each pod has another copy of the image, so nothing on the disk may point into it.
	options := "lowerdir=/,upperdir=" + upper + ",workdir=" + work + ",index=off,metacopy=off,xino=off"
	if err := mount("overlay", "/", "overlay", 0, options); err != nil {
		return fmt.Errorf("the node's volume must take overlayfs, as ext4 and XFS do and NFS and FUSE do not: %w", err)
	}
	if err := m.mountFolders(); err != nil {
		return err
	}
	// Unlike chroot this also holds for the commands that Kubernetes runs in the pod.
	if err := os.Chdir(newRoot); err != nil {
		return err
	}
	if err := unix.PivotRoot(".", "."); err != nil {
		return fmt.Errorf("pivot_root: %w", err)
	}
	return errors.Join(unix.Unmount(".", unix.MNT_DETACH), os.Chdir("/"))
}

func (m *machine) mountFolders() error {
	var errs []error
	for _, dir := range []string{"/proc", "/sys", "/dev"} {
		errs = append(errs, mount(dir, dir, "", unix.MS_BIND|unix.MS_REC, ""))
	}
	// The kernel stacks two file systems at most, and the root is the second already.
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

// modeOf is the option that gives a tmpfs the mode of the image's folder.
func modeOf(dir string) string {
	var st unix.Stat_t
	if unix.Stat(dir, &st) != nil {
		return ""
	}
	return fmt.Sprintf("mode=%o", st.Mode&0o7777)
}

// mount mounts on a folder of the new root.
func mount(source, dir, kind string, flags uintptr, options string) error {
	if err := os.MkdirAll(newRoot+dir, 0o755); err != nil {
		return err
	}
	if err := unix.Mount(source, newRoot+dir, kind, flags, options); err != nil {
		return fmt.Errorf("mounting %s: %w", dir, err)
	}
	return nil
}
