package inject

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// workUnit returns the unit name of a fault's worker process.
func workUnit(id string) string { return "kluster-fault-" + id + ".service" }

const (
	// undoRetry is the delay before a failed undo is retried. It keeps the retries under systemd's
	// limit of five starts in ten seconds.
	undoRetry = 3 * time.Second
	// workerGrace is how long a worker may outlive its fault before systemd kills it.
	workerGrace = 5 * time.Second
	// workerStartTimeout is the timeout for the worker to report readiness.
	workerStartTimeout = "20s"
)

// arm creates a systemd timer that reverts the fault when the fault expires. A failed attempt is
// retried until it succeeds.
func (m *Machine) arm(ctx context.Context, o faultspec.Order) error {
	return m.run(ctx, "systemd-run", "--quiet", "--collect", "--unit="+faultspec.UndoUnit(o.ID),
		"--on-active="+seconds(o), "--timer-property=AccuracySec=100ms",
		"--property=Restart=on-failure", "--property=RestartSec="+undoRetry.String(),
		"--", m.Self, "fault", "undo", o.ID)
}

// disarm stops the timer that reverts a fault. Errors are ignored: the timer may already have fired
// and been removed, and a leftover timer is harmless.
func (m *Machine) disarm(ctx context.Context, o faultspec.Order) {
	_ = m.run(ctx, "systemctl", "stop", faultspec.UndoUnit(o.ID)+".timer")
}

// startWork starts a fault's worker process and waits until it is ready. If memory runs out, the
// OOM killer kills the worker first.
func (m *Machine) startWork(ctx context.Context, o faultspec.Order) error {
	left := time.Until(o.Until)
	if left <= 0 {
		return errors.New("the fault expired before it could start; use a longer duration")
	}
	longest := left + workerGrace
	return m.run(ctx, "systemd-run", "--quiet", "--collect", "--unit="+workUnit(o.ID),
		"--property=Type=notify", "--property=TimeoutStartSec="+workerStartTimeout,
		"--property=RuntimeMaxSec="+longest.Round(time.Second).String(),
		"--property=KillSignal=SIGKILL", "--property=OOMScoreAdjust=1000",
		"--", m.Self, "fault", "work", o.ID)
}

// endWork stops a fault's worker, if it exists.
func (m *Machine) endWork(ctx context.Context, o faultspec.Order) error {
	state, err := m.Output(ctx, "", "systemctl", "show", "--property=LoadState", "--value", workUnit(o.ID))
	if err != nil || strings.TrimSpace(state) != "loaded" {
		return err
	}
	return m.run(ctx, "systemctl", "stop", workUnit(o.ID))
}
