package boot

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// provideKmsg creates /dev/kmsg if it is missing; kluster passes the device to a node only if the
// host is known to have it. If mknod is not permitted, /dev/kmsg becomes a symlink to the console.
func provideKmsg(_ context.Context, m *Machine) error {
	if m.exists("/dev/kmsg") || !m.exists("/dev") {
		return nil
	}
	if unix.Mknod(m.path("/dev/kmsg"), unix.S_IFCHR|0o600, int(unix.Mkdev(1, 11))) == nil {
		return nil
	}
	if err := os.Symlink("console", m.path("/dev/kmsg")); err != nil && !os.IsExist(err) {
		return fmt.Errorf("creating /dev/kmsg: %w", err)
	}
	return nil
}

// devices lists the devices that pods commonly need. Each entry has a glob for the sysfs files with
// the major and minor numbers. The node gets only the loop devices that exist when it boots.
var devices = []struct{ numbers, dir string }{
	{"/sys/class/misc/fuse/dev", "/dev"},
	{"/sys/class/misc/tun/dev", "/dev/net"},
	{"/sys/class/misc/kvm/dev", "/dev"},
	{"/sys/class/misc/loop-control/dev", "/dev"},
	{"/sys/block/loop*/dev", "/dev"},
}

// provideDevices creates the devices that the container engine did not provide. It does nothing in
// a user namespace, where mknod is not permitted.
func provideDevices(_ context.Context, m *Machine) error {
	if m.inUserNamespace() {
		return nil
	}
	for _, d := range devices {
		found, _ := filepath.Glob(m.path(d.numbers)) // the patterns are valid
		for _, numbers := range found {
			device := filepath.Join(d.dir, filepath.Base(filepath.Dir(numbers)))
			if err := createDevice(m, device, numbers); err != nil {
				return fmt.Errorf("creating %s: %w", device, err)
			}
		}
	}
	return nil
}

// createDevice creates a device node if it is missing. numbers is the sysfs file with its major and
// minor numbers.
func createDevice(m *Machine, device, numbers string) error {
	if m.exists(device) {
		return nil
	}
	text, err := os.ReadFile(numbers)
	if err != nil {
		return err
	}
	var major, minor uint32
	if _, err := fmt.Sscanf(string(text), "%d:%d", &major, &minor); err != nil {
		return fmt.Errorf("invalid device numbers %q: %w", text, err)
	}
	kind := uint32(unix.S_IFCHR)
	if strings.Contains(numbers, "/sys/block/") {
		kind = unix.S_IFBLK
	}
	if err := os.MkdirAll(m.path(filepath.Dir(device)), 0o755); err != nil {
		return err
	}
	return unix.Mknod(m.path(device), kind|0o600, int(unix.Mkdev(major, minor)))
}
