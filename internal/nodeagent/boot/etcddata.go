package boot

import (
	"context"

	"github.com/kluster-project/kluster/internal/nodeagent/etcddisk"
)

func (m *Machine) etcdDisk() etcddisk.Disk {
	return etcddisk.Disk{Root: m.Root, Output: m.Kernel.Output}
}

// etcdDataMoved reports whether an injected disk-full fault moved etcd's data out of its volume.
func (m *Machine) etcdDataMoved() bool { return m.etcdDisk().Moved() }

func restoreEtcdData(ctx context.Context, m *Machine) error { return m.etcdDisk().MoveBack(ctx) }
