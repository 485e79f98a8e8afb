package boot

import (
	"fmt"
	"os"
	"path/filepath"
)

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
