package fault

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/faultrecord"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// guardAnswer is what a fault's background process sends to its parent. It is empty if the fault is in effect.
type guardAnswer struct {
	Error string `json:"error,omitempty"`
	Code  int    `json:"code,omitempty"` // exit status for Error
}

// guardRetryLimit is how long the background process keeps trying to undo an expired fault if the
// container engine does not respond. After that, the next kluster command undoes the fault.
const guardRetryLimit = time.Hour

// How often to check whether the fault was cleared early, and how often to retry a failed undo.
const (
	guardPoll  = time.Second
	guardRetry = time.Second
)

// underGuard starts a background process (the guard) that applies the fault and later undoes it.
func (h *injection) underGuard(ctx context.Context) error {
	if err := checkDuplicate(ctx, h.env, h.Active); err != nil {
		return err
	}
	g := faultrecord.GuardedFault{Active: h.Active, Image: h.targets[0].Image, Creation: h.targets[0].Labels[nodespec.LabelCreation]}
	for _, n := range h.targets {
		g.Targets = append(g.Targets, n.ID)
	}
	guard, err := h.startGuard(h.env, encode.JSON(g))
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, guard.stop)
	defer stop()
	err = awaitGuard(guard.answers)
	if ctx.Err() != nil {
		// The fault may already be in effect, so wait for the background process to undo it.
		select {
		case <-guard.ended:
		case <-time.After(UndoTimeout(h.Kind)):
		}
		return context.Cause(ctx)
	}
	return err
}

// awaitGuard waits for the background process to report that the fault is in effect.
func awaitGuard(answers io.ReadCloser) error {
	defer answers.Close()
	var a guardAnswer
	if err := json.NewDecoder(answers).Decode(&a); err != nil {
		return fmt.Errorf("the background process exited before the fault took effect: %w", err)
	}
	if a.Error != "" {
		return failure.New(a.Error, failure.Exit(a.Code))
	}
	return nil
}

// checkDuplicate fails if a target already has a fault of the same kind. If two injections race,
// the one that was recorded later fails.
func checkDuplicate(ctx context.Context, env *cluster.Env, a faultspec.Active) error {
	all, err := faultrecord.Guarded(ctx, env, a.Cluster)
	if err != nil {
		return err
	}
	own := slices.IndexFunc(all, func(g faultrecord.GuardedFault) bool { return g.ID == a.ID })
	for _, g := range all {
		sharesNode := slices.ContainsFunc(g.Nodes, func(name string) bool { return slices.Contains(a.Nodes, name) })
		if g.ID == a.ID || g.Kind != a.Kind || !sharesNode || own >= 0 && g.Later(all[own]) {
			continue
		}
		return failure.New(fmt.Sprintf("fault %s (ID %s) is already active until %s; nothing was changed", g, g.ID, g.Until.Local().Format(time.TimeOnly)),
			failure.Exit(failure.CodeHost), failure.Hint("clear it first: kluster fault clear %s", g.ID))
	}
	return nil
}

// Guard is the main function of a fault's background process. It reads the fault as JSON, applies
// it, reports the status to the writer, and closes the writer. When the fault expires or ctx is
// canceled, Guard undoes the fault. It returns early if another process has already done so.
func Guard(ctx context.Context, env *cluster.Env, order io.Reader, answers io.WriteCloser) error {
	var g faultrecord.GuardedFault
	err := json.NewDecoder(order).Decode(&g)
	if err == nil {
		defer clusterlock.Hold(ctx, env, provider.Selector{nodespec.LabelCluster: g.Cluster, faultrecord.Label: g.ID}, nil)()
		err = beginGuarded(ctx, env, g, answers)
	}
	if err != nil {
		reply(answers, guardAnswer{Error: err.Error(), Code: failure.Code(err)})
	}
	if err := errors.Join(err, answers.Close()); err != nil {
		return err
	}
	return endGuarded(ctx, env, g)
}

// reply sends a status message to the parent process. It ignores write errors because the parent
// may have exited.
func reply(answers io.Writer, a guardAnswer) { _ = json.NewEncoder(answers).Encode(a) }

// beginGuarded records a fault and then applies it. On failure, it rolls back only the nodes that
// it changed, because rolling back the others could undo a different fault.
func beginGuarded(ctx context.Context, env *cluster.Env, g faultrecord.GuardedFault, answers io.Writer) error {
	remedy, ok := faultrecord.Remedies[g.Kind]
	if !ok {
		return fmt.Errorf("fault kind %q cannot be applied by a background process on the host", g.Kind)
	}
	var hit []string
	apply := func(id string) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		err := remedy.Hit(ctx, env.Provider, id)
		// Remember the node for rollback even if the call failed, unless it is stopped or deleted.
		if !errors.Is(err, provider.ErrNotRunning) && !errors.Is(err, provider.ErrNotFound) {
			hit = append(hit, id)
		}
		return err
	}
	begin := func() error {
		if err := faultrecord.Save(ctx, env, g); err != nil {
			return err
		}
		if err := checkDuplicate(ctx, env, g.Active); err != nil {
			return err
		}
		var errs []error
		for _, id := range g.Targets {
			errs = append(errs, apply(id))
		}
		return errors.Join(errs...)
	}
	if err := begin(); err != nil {
		undo, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTimeout)
		defer cancel()
		if len(hit) == 0 {
			return errors.Join(err, faultrecord.Forget(undo, env.Provider, g.Cluster, g.ID))
		}
		g.Targets = hit
		return errors.Join(err, faultrecord.Undo(undo, env, g))
	}
	reply(answers, guardAnswer{})
	return nil
}

// endGuarded waits until the fault expires and then undoes it.
func endGuarded(ctx context.Context, env *cluster.Env, g faultrecord.GuardedFault) error {
	for time.Now().Before(g.Until) {
		if active, err := exists(ctx, env, g.Active); err == nil && !active {
			return nil
		}
		if !wait.For(ctx, min(guardPoll, max(time.Until(g.Until), time.Millisecond))) {
			break // canceled: undo early
		}
	}
	ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), g.Until.Add(guardRetryLimit))
	defer cancel()
	return wait.Until(ctx, wait.Steady(guardRetry), func(ctx context.Context) error {
		return faultrecord.UndoGuarded(ctx, env, g.Cluster, g.ID)
	})
}
