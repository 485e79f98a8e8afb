package faults

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/fault"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/wait"
	"github.com/kluster-project/kluster/provider"
)

// Answers of a guard. The first says that it is armed: from then on the fault is undone
// even if nobody hears the second.
const (
	guardArmed = "armed"
	guardHolds = "holds"
)

// guardAnswer is a line that a guard says.
type guardAnswer struct {
	State string `json:"state,omitempty"`
	Error string `json:"error,omitempty"`
	Code  int    `json:"code,omitempty"` // exit code of the error
}

// guardGivesUp is how much later than it should a guard still tries to undo a fault, on
// an engine that does not answer; later, the next kluster does.
const guardGivesUp = time.Hour

// Look at the record of a fault, and pause between tries to undo it.
const (
	guardLook  = time.Second
	guardRetry = time.Second
)

// underGuard begins a fault that a process of its own does and undoes.
func (h *injection) underGuard(ctx context.Context) error {
	if err := h.m.onlyOne(ctx, h.Active); err != nil {
		return err
	}
	g := cluster.GuardedFault{Active: h.Active, Image: h.targets[0].Image, Creation: h.targets[0].Labels[nodespec.LabelCreation]}
	for _, n := range h.targets {
		g.Targets = append(g.Targets, n.ID)
	}
	guard, err := h.m.startGuard(encode.JSON(g))
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, guard.dismiss)
	defer stop()
	err = hear(guard.answers)
	if ctx.Err() != nil {
		// The fault may hold by now: whoever interrupts it finds it undone.
		select {
		case <-guard.ended:
		case <-time.After(UndoTime(h.Kind)):
		}
		return context.Cause(ctx)
	}
	return err
}

// hear listens to a guard until the fault holds.
func hear(answers io.ReadCloser) error {
	defer answers.Close()
	armed := false
	for d := json.NewDecoder(answers); ; {
		var a guardAnswer
		err := d.Decode(&a)
		switch {
		case err != nil:
			return fmt.Errorf("the guard of the fault ended before it held (armed: %t): %w", armed, err)
		case a.Error != "":
			return failure.New(a.Error, failure.Exit(a.Code))
		case a.State == guardHolds:
			return nil
		}
		armed = a.State == guardArmed
	}
}

// onlyOne refuses a fault that a node has already; of two that begin at the same time,
// the one whose record came later.
func (m *Manager) onlyOne(ctx context.Context, a fault.Active) error {
	all, err := m.Guarded(ctx, a.Cluster)
	if err != nil {
		return err
	}
	own := slices.IndexFunc(all, func(g cluster.GuardedFault) bool { return g.ID == a.ID })
	for _, g := range all {
		if g.ID == a.ID || g.Kind != a.Kind || !shareNode(g.Nodes, a.Nodes) {
			continue
		}
		if own >= 0 && g.Later(all[own]) {
			continue
		}
		return failure.New(fmt.Sprintf("there is fault %s already, %s, until %s; nothing was changed", g, g.ID, g.Until.Local().Format(time.TimeOnly)),
			failure.Exit(failure.CodeHost), failure.Hint("kluster fault clear %s ends it", g.ID))
	}
	return nil
}

func shareNode(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return slices.Contains(b, name) })
}

// Guard is what the process does that guards a fault: it reads the fault from order,
// records it, says that it is armed, does it, says that it holds, and undoes it when its
// time is up, somebody else has undone it, or ctx ends. It closes answers when there is
// nothing more to say.
func (m *Manager) Guard(ctx context.Context, order io.Reader, answers io.WriteCloser) error {
	var g cluster.GuardedFault
	err := json.NewDecoder(order).Decode(&g)
	if err == nil {
		defer m.Hold(ctx, provider.Selector{nodespec.LabelCluster: g.Cluster, cluster.FaultLabel: g.ID}, nil)()
		err = m.beginGuarded(ctx, g, answers)
	}
	if err != nil {
		err = errors.Join(err, say(answers, guardAnswer{Error: err.Error(), Code: failure.Code(err)}))
	}
	err = errors.Join(err, answers.Close())
	if err != nil {
		return err
	}
	return m.endGuarded(ctx, g)
}

// say tells whoever has started the guard; nobody may be left to hear it.
func say(answers io.Writer, a guardAnswer) error {
	_ = json.NewEncoder(answers).Encode(a)
	return nil
}

// beginGuarded does a fault after its undo is armed. What fails is undone, but nothing
// that it has not done: another fault may have.
func (m *Manager) beginGuarded(ctx context.Context, g cluster.GuardedFault, answers io.Writer) error {
	remedy, ok := cluster.Remedies[g.Kind]
	if !ok {
		return fmt.Errorf("no fault %q is guarded", g.Kind)
	}
	var hit []string
	apply := func(id string) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		err := remedy.Hit(ctx, m.Provider, id)
		// Any other error may have come after the node was hit.
		if !errors.Is(err, provider.ErrNotRunning) && !errors.Is(err, provider.ErrNotFound) {
			hit = append(hit, id)
		}
		return err
	}
	begin := func() error {
		if err := m.RecordFault(ctx, g); err != nil {
			return err
		}
		if err := m.onlyOne(ctx, g.Active); err != nil {
			return err
		}
		_ = say(answers, guardAnswer{State: guardArmed})
		var errs []error
		for _, id := range g.Targets {
			errs = append(errs, apply(id))
		}
		return errors.Join(errs...)
	}
	if err := begin(); err != nil {
		undo, cancel := context.WithTimeout(context.WithoutCancel(ctx), faultUndoTime)
		defer cancel()
		if len(hit) == 0 {
			return errors.Join(err, m.ForgetFault(undo, g.Cluster, g.ID))
		}
		g.Targets = hit
		return errors.Join(err, m.UndoFault(undo, g))
	}
	return say(answers, guardAnswer{State: guardHolds})
}

// endGuarded waits until a fault's time is up, and undoes it.
func (m *Manager) endGuarded(ctx context.Context, g cluster.GuardedFault) error {
	for time.Now().Before(g.Until) {
		if there, err := m.isThere(ctx, g.Active); err == nil && !there {
			return nil
		}
		if !wait.For(ctx, min(guardLook, max(time.Until(g.Until), time.Millisecond))) {
			break // it is told to end
		}
	}
	ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), g.Until.Add(guardGivesUp))
	defer cancel()
	for {
		err := m.UndoGuarded(ctx, g.Cluster, g.ID)
		if err == nil || !wait.For(ctx, guardRetry) {
			return err
		}
	}
}
