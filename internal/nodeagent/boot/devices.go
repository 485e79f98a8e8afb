package boot

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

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

// device is a device file that pods commonly need.
type device struct {
	path         string
	kind         uint32
	major, minor uint32
}

// staticDevices exist on a host before their kernel modules are loaded, and opening one loads its
// module. Until then, sysfs does not list them.
var staticDevices = []device{
	{"/dev/fuse", unix.S_IFCHR, 10, 229},
	{"/dev/net/tun", unix.S_IFCHR, 10, 200},
	{"/dev/loop-control", unix.S_IFCHR, 10, 237},
}

// listedDevices has globs for the sysfs directories of the devices that a node gets only if they exist
// when it boots.
var listedDevices = []struct {
	glob string
	kind uint32
}{
	{"/sys/class/misc/kvm", unix.S_IFCHR},
	{"/sys/block/loop*", unix.S_IFBLK},
}

// provideDevices creates the devices that the container engine did not provide. It does nothing in
// a user namespace, where mknod is not permitted.
func provideDevices(_ context.Context, m *Machine) error {
	if m.inUserNamespace() {
		return nil
	}
	listed, err := findListedDevices(m)
	if err != nil {
		return err
	}
	for _, d := range slices.Concat(staticDevices, listed) {
		if err := d.create(m); err != nil {
			return fmt.Errorf("creating %s: %w", d.path, err)
		}
	}
	return nil
}

func findListedDevices(m *Machine) ([]device, error) {
	var found []device
	for _, listed := range listedDevices {
		files, _ := filepath.Glob(m.path(listed.glob + "/dev")) // the patterns are valid
		for _, file := range files {
			numbers, err := os.ReadFile(file)
			if err != nil {
				return nil, err
			}
			d := device{path: "/dev/" + filepath.Base(filepath.Dir(file)), kind: listed.kind}
			if _, err := fmt.Sscanf(string(numbers), "%d:%d", &d.major, &d.minor); err != nil {
				return nil, fmt.Errorf("invalid numbers %q of device %s: %w", numbers, d.path, err)
			}
			found = append(found, d)
		}
	}
	return found, nil
}

// create creates the device file if it is missing.
func (d device) create(m *Machine) error {
	if m.exists(d.path) {
		return nil
	}
	if err := os.MkdirAll(m.path(filepath.Dir(d.path)), 0o755); err != nil {
		return err
	}
	return unix.Mknod(m.path(d.path), d.kind|0o600, int(unix.Mkdev(d.major, d.minor)))
}
