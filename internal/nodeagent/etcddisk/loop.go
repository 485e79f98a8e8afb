package etcddisk

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// A node's /dev may lack loop devices, so they are created on demand. The devices are shared with
// the host. The kernel frees each one when it is no longer used, even if the node is killed.

const (
	loopControl      = "/dev/loop-control"
	loopControlMinor = 237
	miscMajor        = 10
	loopMajor        = 7
	// loopTries limits the attempts to claim a free loop device, which another process may take
	// first.
	loopTries = 20
)

func checkLoop() error {
	_, err := freeLoop()
	if errors.Is(err, os.ErrPermission) {
		return errors.New("the node has no permission to use loop devices: they require a rootful container engine")
	}
	return err
}

// freeLoop returns the path of a loop device that is currently unused.
func freeLoop() (string, error) {
	if err := makeDevice(loopControl, unix.S_IFCHR, miscMajor, loopControlMinor); err != nil {
		return "", err
	}
	control, err := os.OpenFile(loopControl, os.O_RDWR, 0)
	if err != nil {
		return "", fmt.Errorf("loop devices are not available on the node (requires CONFIG_BLK_DEV_LOOP): %w", err)
	}
	defer control.Close()
	n, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
	if err != nil {
		return "", fmt.Errorf("finding a free loop device: %w", err)
	}
	path := fmt.Sprintf("/dev/loop%d", n)
	return path, makeDevice(path, unix.S_IFBLK, loopMajor, uint32(n))
}

func makeDevice(path string, kind, major, minor uint32) error {
	err := unix.Mknod(path, kind|0o600, int(unix.Mkdev(major, minor)))
	if err != nil && !errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("creating %s: %w", path, err)
	}
	return nil
}

// attach mounts an image file through a loop device.
func attach(image, target string) error {
	if err := os.MkdirAll(target, 0o700); err != nil {
		return fmt.Errorf("creating a mount point: %w", err)
	}
	file, err := os.OpenFile(image, os.O_RDWR, 0)
	if err != nil {
		return fmt.Errorf("opening the disk image: %w", err)
	}
	defer file.Close()
	for range loopTries {
		busy, err := attachOnce(file, target)
		if !busy {
			return err
		}
	}
	return errors.New("cannot get a loop device: other processes keep claiming the free ones")
}

func attachOnce(image *os.File, target string) (busy bool, err error) {
	path, err := freeLoop()
	if err != nil {
		return false, err
	}
	loop, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return false, fmt.Errorf("opening a loop device: %w", err)
	}
	// AUTOCLEAR frees the device once it is neither open nor mounted.
	defer loop.Close()
	config := &unix.LoopConfig{Fd: uint32(image.Fd())}
	config.Info.Flags = unix.LO_FLAGS_AUTOCLEAR
	if err := unix.IoctlLoopConfigure(int(loop.Fd()), config); err != nil {
		return errors.Is(err, unix.EBUSY), fmt.Errorf("setting up a loop device: %w", err)
	}
	if err := unix.Mount(path, target, "ext4", unix.MS_NOATIME, ""); err != nil {
		return false, fmt.Errorf("mounting the disk image: %w", err)
	}
	return false, nil
}
