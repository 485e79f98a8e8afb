package boot

import (
	"context"

	"github.com/kluster-project/kluster/internal/nodeagent/etcddisk"
)

func etcdDisk(m *Machine) etcddisk.Disk {
	return etcddisk.Disk{Root: m.Root, Output: m.Kernel.Output}
}

// etcdDataMoved reports whether an injected disk-full fault moved etcd's data out of its volume.
func etcdDataMoved(m *Machine) bool { return etcdDisk(m).Moved() }

func restoreEtcdData(ctx context.Context, m *Machine) error { return etcdDisk(m).MoveBack(ctx) }
