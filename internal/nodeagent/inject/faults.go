// Package inject injects and undoes faults inside a node. Before injecting a fault, it creates a
// systemd timer that will revert the fault, so recovery does not depend on the host. Active faults
// are recorded under /run, so a node restart clears both the fault and its record.
package inject

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	"k8s.io/client-go/tools/cache"

	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// Machine is the node that faults are injected into.
type Machine struct {
	// Root is the prefix of every path: "" on a node, a temporary directory in tests.
	Root string
	// Self is the path of this binary, which the transient systemd units run.
	Self string
	// Output runs a command with the given stdin and returns its stdout. The error includes its
	// stderr.
	Output func(ctx context.Context, stdin, name string, args ...string) (string, error)
	// Kill sends SIGKILL to a process.
	Kill func(pid int) error
	// Ready is called by a worker process once its fault is in effect.
	Ready func()
	// Pods lists and watches the node's pods.
	Pods func(context.Context) (cache.ListerWatcher, error)
	Log  *slog.Logger
}

func (m *Machine) run(ctx context.Context, name string, args ...string) error {
	_, err := m.Output(ctx, "", name, args...)
	return err
}

// RefusedError means that the node cannot apply a fault. Nothing was changed.
type RefusedError struct{ Why string }

func (e *RefusedError) Error() string { return e.Why }

// ExitCode returns faultspec.CodeRefused, which distinguishes a refusal from a failure.
func (e *RefusedError) ExitCode() int { return faultspec.CodeRefused }

func refuse(format string, args ...any) error {
	return &RefusedError{Why: fmt.Sprintf(format, args...)}
}

type action func(ctx context.Context, m *Machine, o faultspec.Order) error

// kind implements one kind of fault.
type kind struct {
	// check returns an error if the node cannot apply the fault. It runs before any change.
	check action
	// The apply function injects the fault. The optional work function runs in a separate process
	// until the fault is undone, and calls m.Ready once the fault is in effect.
	apply action
	work  action
	// undo reverts the fault. It must handle a partially applied or already reverted fault.
	undo action
}

// kinds lists the faults that are injected from inside a node.
var kinds = map[faultspec.Kind]kind{
	faultspec.Partition:   {check: checkPartition, apply: applyPartition, undo: removeFaultTable},
	faultspec.Latency:     {check: checkLatency, apply: applyLatency, work: delayPackets, undo: undoLatency},
	faultspec.Loss:        {check: checkLoss, apply: applyLoss, undo: undoLoss},
	faultspec.Bandwidth:   {check: checkBandwidth, apply: applyBandwidth, undo: undoBandwidth},
	faultspec.DiskFull:    {check: checkDisk, apply: fillDisk, undo: emptyDisk},
	faultspec.KillProcess: {check: checkKill, apply: killOnce, work: killAgain, undo: restart},
	faultspec.CPU:         {work: burnCPU},
	faultspec.Memory:      {check: checkMemory, work: fillMemory},
}

func kindOf(o faultspec.Order) (kind, error) {
	k, ok := kinds[o.Kind]
	if o.Pods != nil {
		k, ok = podKinds[o.Kind]
	}
	if !ok {
		return k, refuse("fault kind %q is not supported by this node", o.Kind)
	}
	return k, nil
}

// Check returns an error if the node cannot apply a fault, or if a fault of the same kind is
// already active.
func (m *Machine) Check(ctx context.Context, o faultspec.Order) error {
	k, err := kindOf(o)
	if err != nil {
		return err
	}
	if err := o.Check(); err != nil {
		return err
	}
	have, err := m.List()
	if err != nil {
		return err
	}
	for _, other := range have {
		if other.Kind == o.Kind && targetsNode(other) && targetsNode(o) {
			return refuse("fault %s of the same kind is already active until %s", other.ID, other.Until.Local().Format(time.TimeOnly))
		}
	}
	if k.check == nil {
		return nil
	}
	return k.check(ctx, m, o)
}

// targetsNode is false for a fault of pods that has no targets on the node.
func targetsNode(o faultspec.Order) bool {
	return o.Pods == nil || o.Pods.Local == nil || len(o.Pods.Local.Targets.Names) > 0
}

// Start creates the timer that reverts a fault, and then injects the fault. If the injection fails,
// Start reverts it immediately.
func (m *Machine) Start(ctx context.Context, o faultspec.Order) error {
	k, err := kindOf(o)
	if err != nil {
		return err
	}
	// A one-shot fault, such as killing a process once, has nothing to revert. Skip the state file,
	// which a load balancer would have nowhere to store.
	if !o.Lasts() {
		if err := m.Check(ctx, o); err != nil {
			return err
		}
		return k.apply(ctx, m, o)
	}
	return m.locked(func() error {
		if err := m.Check(ctx, o); err != nil {
			return err
		}
		if err := m.do(ctx, k, o); err != nil {
			return errors.Join(err, m.undo(context.WithoutCancel(ctx), o))
		}
		return nil
	})
}

func (m *Machine) do(ctx context.Context, k kind, o faultspec.Order) error {
	if err := m.record(o); err != nil {
		return err
	}
	if err := m.arm(ctx, o); err != nil {
		return err
	}
	if k.apply != nil {
		if err := k.apply(ctx, m, o); err != nil {
			return err
		}
	}
	if k.work != nil {
		return m.startWork(ctx, o)
	}
	return nil
}

// Undo reverts a fault. An unknown ID is treated as already reverted.
func (m *Machine) Undo(ctx context.Context, id string) error {
	if err := faultspec.CheckID(id); err != nil {
		return err
	}
	return m.locked(func() error {
		o, found, err := m.read(id)
		if err != nil || !found {
			return err
		}
		return m.undo(ctx, o)
	})
}

// undo reverts a fault. It removes the timer and state file last, so that a failure is retried.
func (m *Machine) undo(ctx context.Context, o faultspec.Order) error {
	k, err := kindOf(o)
	if err != nil {
		return err
	}
	if k.work != nil {
		if err := m.endWork(ctx, o); err != nil {
			return err
		}
	}
	if k.undo != nil {
		if err := k.undo(ctx, m, o); err != nil {
			return err
		}
	}
	m.disarm(ctx, o)
	return m.removeRecord(o.ID)
}

// Work is the main function of the worker process that sustains a fault, for example by holding
// memory. It returns when ctx is canceled or the fault expires.
func (m *Machine) Work(ctx context.Context, id string) error {
	if err := faultspec.CheckID(id); err != nil {
		return err
	}
	o, found, err := m.read(id)
	if err != nil || !found {
		return err
	}
	k, err := kindOf(o)
	if err != nil || k.work == nil {
		return err
	}
	ctx, cancel := context.WithDeadline(ctx, o.Until)
	defer cancel()
	return k.work(ctx, m, o)
}

// seconds returns a fault's remaining duration as a systemd time span.
func seconds(o faultspec.Order) string {
	left := max(0, time.Until(o.Until))
	return fmt.Sprintf("%dms", int64(math.Ceil(float64(left)/float64(time.Millisecond))))
}
