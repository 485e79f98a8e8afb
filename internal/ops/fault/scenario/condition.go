package scenario

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// until polls c until it is true or the time limit expires. It checks at least once.
func (r *run) until(ctx context.Context, c Condition, limit time.Duration, progress status.Step) error {
	end := time.Now().Add(limit)
	for {
		err := r.holds(ctx, c, time.Until(end))
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		firstLine, _, _ := strings.Cut(err.Error(), "\n")
		progress.Detail(firstLine)
		if time.Now().Add(r.timing.Poll).After(end) {
			if limit == 0 {
				return err
			}
			return fmt.Errorf("condition not met within %v: %w", limit, err)
		}
		if !wait.For(ctx, r.timing.Poll) {
			return context.Cause(ctx)
		}
	}
}

// keepsHolding polls a condition for the duration "during", and fails as soon as it is false.
func (r *run) keepsHolding(ctx context.Context, c Condition, within, during time.Duration) error {
	for began := time.Now(); time.Since(began) < during; {
		if !wait.For(ctx, r.timing.Poll) {
			return context.Cause(ctx)
		}
		if err := r.holds(ctx, c, within); err != nil {
			return fmt.Errorf("condition stopped holding after %v: %w", time.Since(began).Round(time.Millisecond), err)
		}
	}
	return nil
}

// holds returns nil if the condition is true, or an error that explains why not. The check times
// out after Timing.Ask, but a user's command may also use all the time left in the step.
func (r *run) holds(ctx context.Context, c Condition, left time.Duration) error {
	timeout := r.timing.Ask
	if c.Command != nil {
		timeout = max(timeout, left)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch {
	case c.Ready != nil:
		return r.ready(ctx, c.Ready, true)
	case c.NotReady != nil:
		return r.ready(ctx, c.NotReady, false)
	case c.Answers != nil:
		return r.each(ctx, c.Answers, r.cluster.Answers)
	case c.Silent != nil:
		return r.each(ctx, c.Silent, fails("answers", r.cluster.Answers))
	case c.Writes != nil:
		return r.each(ctx, c.Writes, r.write)
	case c.Refuses != nil:
		return r.each(ctx, c.Refuses, fails("acknowledges writes", r.write))
	case c.Pods != nil:
		return r.cluster.PodsReady(ctx, *c.Pods)
	case c.Undone:
		return r.undone(ctx)
	}
	return r.command(ctx, *c.Command)
}

// ready checks that all selected nodes are Ready. If want is false, it checks that none is Ready.
func (r *run) ready(ctx context.Context, selectors []string, want bool) error {
	machines, err := r.find(ctx, selectors)
	if err != nil {
		return err
	}
	unready, err := r.cluster.Unready(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for _, m := range machines {
		switch why, is := unready[m.Name]; {
		case is && want:
			errs = append(errs, fmt.Errorf("%s is not Ready: %s", m.Name, why))
		case !is && !want:
			errs = append(errs, fmt.Errorf("%s is Ready, expected NotReady", m.Name))
		}
	}
	return errors.Join(errs...)
}

// each runs a check concurrently on all selected machines.
func (r *run) each(ctx context.Context, selectors []string, ask func(context.Context, Machine) error) error {
	machines, err := r.find(ctx, selectors)
	if err != nil {
		return err
	}
	errs := xslices.ParallelMap(machines, func(m Machine) error {
		if err := ask(ctx, m); err != nil {
			return fmt.Errorf("API request to %s: %w", m.Name, err)
		}
		return nil
	})
	return errors.Join(errs...)
}

// fails inverts a check: the returned check succeeds only if the given check fails.
func fails(does string, ask func(context.Context, Machine) error) func(context.Context, Machine) error {
	return func(ctx context.Context, m Machine) error {
		if ask(ctx, m) == nil {
			return errors.New("the API server unexpectedly " + does)
		}
		return nil
	}
}

func (r *run) write(ctx context.Context, m Machine) error {
	r.mu.Lock()
	r.wrote = true
	r.mu.Unlock()
	return r.cluster.Write(ctx, m)
}

// undone returns nil if all of the scenario's faults have ended.
func (r *run) undone(ctx context.Context) error {
	have, err := r.cluster.Faults(ctx)
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var errs []error
	for _, f := range have {
		if slices.Contains(r.injected, f.ID) {
			errs = append(errs, fmt.Errorf("%s is active until %s", f, f.Until.Local().Format(time.TimeOnly)))
		}
	}
	return errors.Join(errs...)
}

func (r *run) command(ctx context.Context, c Command) error {
	code, output, err := r.cluster.Command(ctx, c.Args)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%s did not finish in time: %s", c.Args[0], strings.TrimSpace(output))
	}
	if err == nil && code != c.ExitCode {
		err = fmt.Errorf("%s exited with status %d, expected %d: %s", c.Args[0], code, c.ExitCode, strings.TrimSpace(output))
	}
	return err
}
