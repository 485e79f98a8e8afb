package boot

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/cri"
)

const (
	unitDir  = "/usr/lib/systemd/system/"
	wantsDir = "/etc/systemd/system/multi-user.target.wants/"
)

// needRuntime maps each systemd unit that needs the container runtime to its dependency type.
// kluster-booted uses Requires, because a node without a runtime does not count as booted.
var needRuntime = map[string]string{"kubelet.service": "Wants", "kluster-booted.service": "Requires"}

// enableUnits enables a runtime's units, disables those of other runtimes, and makes dependent
// units start after the runtime.
func enableUnits(m *Machine, runtime cri.Runtime) error {
	for _, other := range cri.All() {
		for _, unit := range other.Units {
			if err := m.remove(wantsDir + unit); err != nil {
				return fmt.Errorf("disabling %s: %w", unit, err)
			}
		}
	}
	if err := os.MkdirAll(m.path(wantsDir), 0o755); err != nil {
		return fmt.Errorf("creating the directory for enabled units: %w", err)
	}
	for i, unit := range runtime.Units {
		if err := os.Symlink(unitDir+unit, m.path(wantsDir+unit)); err != nil && !os.IsExist(err) { // the link may already exist in a directory that the user mounted
			return fmt.Errorf("enabling %s: %w", unit, err)
		}
		if err := orderUnit(m, unit, "Wants", runtime.Units[:i]); err != nil {
			return err
		}
	}
	for unit, need := range needRuntime {
		if err := orderUnit(m, unit, need, runtime.Units); err != nil {
			return err
		}
	}
	return nil
}

// orderUnit writes a drop-in that makes a unit depend on the given units and start after them.
func orderUnit(m *Machine, unit, need string, after []string) error {
	text := ""
	if len(after) > 0 {
		all := strings.Join(after, " ")
		text = fmt.Sprintf("[Unit]\n%s=%s\nAfter=%s\n", need, all, all)
	}
	return m.write(filepath.Join("/etc/systemd/system", unit+".d", cri.OrderDropIn), text, 0o644)
}

// setUnitLimits gives the runtime's unit the limits of its version in upstream's unit. The drop-in's name
// sorts first, so that the user's drop-ins override it.
func setUnitLimits(m *Machine, runtime cri.Choice) error {
	dropIn := unitDir + runtime.Supervisor.Unit + ".d/00-upstream-limits.conf"
	limit := runtime.Features().OpenFiles
	if limit == "" {
		return m.remove(dropIn)
	}
	return m.write(dropIn, "[Service]\nLimitNOFILE="+limit+"\n", 0o644)
}
