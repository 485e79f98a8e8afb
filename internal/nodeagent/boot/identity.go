package boot

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// These files preserve the node's generated identity across restarts.
const (
	stateDir        = "/etc/kluster"
	machineIDFile   = stateDir + "/machine-id"
	productUUIDFile = stateDir + "/product_uuid"
	productNameFile = stateDir + "/product_name"
)

// ProductFiles maps each DMI product file in sysfs to the node file that is mounted over it.
var ProductFiles = map[string]string{
	"/sys/class/dmi/id/product_name":           productNameFile,
	"/sys/class/dmi/id/product_uuid":           productUUIDFile,
	"/sys/devices/virtual/dmi/id/product_uuid": productUUIDFile,
}

// once reads a file. If the file is missing or empty, it first writes the result of create() to it.
func (m *Machine) once(path string, create func() (string, error)) (string, error) {
	text, err := os.ReadFile(m.path(path))
	if err == nil && len(text) > 0 {
		return string(text), nil
	}
	if err != nil && !os.IsNotExist(err) {
		return "", fmt.Errorf("reading %s: %w", path, err)
	}
	made, err := create()
	if err != nil {
		return "", err
	}
	return made, m.write(path, made, 0o444)
}

// randomUUID returns a kernel-generated UUID with a trailing newline.
func randomUUID() (string, error) {
	text, err := os.ReadFile("/proc/sys/kernel/random/uuid")
	return string(text), err
}

// setMachineID generates a unique machine-id on first boot and reuses it afterwards.
func setMachineID(_ context.Context, m *Machine) error {
	id, err := m.once(machineIDFile, func() (string, error) {
		uuid, err := randomUUID()
		return strings.ReplaceAll(uuid, "-", ""), err
	})
	if err != nil {
		return err
	}
	return m.write("/etc/machine-id", id, 0o444)
}

// hideProduct mounts fake DMI product_name and product_uuid files over the host's files in /sys.
func hideProduct(_ context.Context, m *Machine) error {
	if err := m.write(productNameFile, "kluster\n", 0o444); err != nil {
		return err
	}
	if _, err := m.once(productUUIDFile, randomUUID); err != nil {
		return err
	}
	for target, source := range ProductFiles {
		if !m.exists(target) {
			continue
		}
		if err := m.bind(source, m.resolve(target), true); err != nil {
			return err
		}
	}
	return nil
}

// uncoveredSysfs is a second mount of sysfs, with no mounts on top of its files. It is not under
// /mnt, where users mount directories of their own.
const uncoveredSysfs = "/kluster-sysfs"

// mountUncoveredSysfs lets pods with a user namespace mount sysfs. The kernel allows that only if
// the node has a sysfs mount that hides no file, and hideProduct hides some in /sys.
func mountUncoveredSysfs(_ context.Context, m *Machine) error {
	mounts, err := m.mounts()
	if err != nil || mounted(mounts, uncoveredSysfs) {
		return err
	}
	if err := os.MkdirAll(m.path(uncoveredSysfs), 0o755); err != nil {
		return err
	}
	const flags = unix.MS_RDONLY | unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC
	return m.Kernel.Mount("sysfs", m.path(uncoveredSysfs), "sysfs", flags, "")
}

// resolve follows symlinks, because the mount table lists resolved paths.
func (m *Machine) resolve(path string) string {
	real, err := filepath.EvalSymlinks(m.path(path))
	if err != nil {
		return path
	}
	return strings.TrimPrefix(real, m.Root)
}

func (m *Machine) exists(path string) bool {
	_, err := os.Stat(m.path(path))
	return err == nil
}

func removeBootMarker(_ context.Context, m *Machine) error {
	return m.remove(nodespec.BootedFile)
}
