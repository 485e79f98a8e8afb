package boot

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// InOwnUserNamespace reports whether the hook runs for a container whose root user is not the
// node's. Such a container cannot read the host's product UUID, and the hook cannot mount in it.
func InOwnUserNamespace(m *Machine) (bool, error) {
	var stat syscall.Stat_t
	if err := syscall.Stat(m.path(stateDir), &stat); err != nil {
		return false, fmt.Errorf("checking the owner of %s: %w", stateDir, err)
	}
	return int(stat.Uid) != os.Geteuid(), nil
}

// HideProductIn mounts the node's fake DMI files, such as product_uuid, into the container whose
// rootfs is at root. The container's /sys must already be mounted. Each container gets its own copy
// of the files, because thousands of mounts of one file slow down the host.
func HideProductIn(m *Machine, root string) error {
	for target, source := range ProductFiles {
		inside := filepath.Join(root, target)
		if !m.exists(inside) {
			continue
		}
		text, err := os.ReadFile(m.path(source))
		if err != nil {
			return fmt.Errorf("reading the node's %s: %w", source, err)
		}
		copied := filepath.Join(root, filepath.Base(source))
		if err := m.write(copied, string(text), 0o444); err != nil {
			return err
		}
		if err := m.bind(copied, m.resolve(inside), true); err != nil {
			return err
		}
	}
	return nil
}
