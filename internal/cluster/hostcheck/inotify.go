package hostcheck

import (
	"io/fs"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Inotify warns of the host's inotify limits that are low, if the nodes cannot raise them. That is not
// an error, because small clusters still work. root is the host's root directory.
func Inotify(reporter status.Reporter, host provider.Host, root fs.FS) {
	if !host.Rootless || !host.SharesKernel {
		return
	}
	for _, l := range nodespec.InotifyLimits {
		if n, err := l.Read(root); err == nil && n < l.Minimum {
			reporter.Note("warning: %s is low (%d), and rootless nodes cannot raise it; run: sudo sysctl -w %s", l.Sysctl(), n, l.Setting())
		}
	}
}
