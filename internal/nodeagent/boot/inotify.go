package boot

import (
	"context"
	"os"
	"strconv"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// raiseInotifyLimits raises the kernel's inotify limits if they are too low. That works wherever the
// container engine runs as root, also in a VM. A rootless node boots with the limits that it has.
func raiseInotifyLimits(_ context.Context, m *Machine) error {
	for _, l := range nodespec.InotifyLimits {
		now, err := l.Read(os.DirFS(m.path("/")))
		if err != nil || now >= l.Minimum {
			continue
		}
		if err := os.WriteFile(m.path("/"+l.File()), []byte(strconv.FormatInt(l.Recommended, 10)), 0o644); err != nil {
			m.Log.Warn("cannot raise a low limit", "sysctl", l.Sysctl(), "value", now, "error", err)
		}
	}
	return nil
}
