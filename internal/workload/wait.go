package workload

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster/traffic"
)

const (
	pollInterval = 150 * time.Millisecond
	// slowInterval is for all but the pods: controllers, events and logs.
	slowInterval = time.Second
)

// read returns the current State.
func (c *Check) read(ctx context.Context) (now *State, err error) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	if time.Since(c.fullRead) < slowInterval {
		now, err = c.latest.withCurrentPods(ctx, c.opt.Client)
	} else {
		now, err = c.readAll(ctx)
	}
	if err != nil {
		return nil, err
	}
	now.at, c.latest = c.now(), now
	return now, nil
}

func (c *Check) readAll(ctx context.Context) (*State, error) {
	now, err := Read(ctx, c.opt.Client)
	if err != nil {
		return nil, err
	}
	// No rule needs events before a pod has used up most of its patience.
	if c.now().Sub(c.judge.progress) > errorPatience/2 {
		if err := now.readEvents(ctx, c.opt.Client); err != nil {
			return nil, err
		}
	}
	c.fullRead = time.Now()
	return now, nil
}

// look reads, measures and judges the workloads.
func (c *Check) look(ctx context.Context) (look, error) {
	now, err := c.read(ctx)
	if err != nil {
		return look{}, err
	}

	pods := c.judge.unmeasured(now)
	measured := c.measure(ctx, pods)
	if ctx.Err() != nil {
		return look{}, context.Cause(ctx)
	}
	for _, pod := range pods {
		if m, found := measured[pod.UID]; found {
			c.judge.record(pod, m, now)
		}
	}
	return c.judge.look(now), nil
}

// waiter holds the progress of the wait after a change.
type waiter struct {
	*Check
	step    status.Step
	isFinal func(look) bool

	last look
	// routed is when requests reached the Ready pods, or zero if a workload has been down since.
	routed     time.Time
	trafficErr error
	complaints []Warning
}

// wait looks until the verdict is certain, or timeout has passed.
func (w *waiter) wait(ctx context.Context, timeout time.Duration) error {
	if w.err != nil {
		return w.err
	}
	deadline := time.Now().Add(timeout)
	if err := w.begin(ctx); err != nil {
		return err
	}

	for {
		began := time.Now()
		l, err := w.look(ctx)
		if err != nil {
			return err
		}
		w.last = l
		pause := max(pollInterval, 2*time.Since(began)) // a big cluster or a measurement takes CPU time from the pods

		isOver := time.Now().After(deadline)
		isFinal := w.isFinal(l) || isOver
		switch {
		case !isFinal && slices.ContainsFunc(l.standings, standing.isDown):
			w.routed = time.Time{}
		case w.routed.IsZero(): // meanwhile, young containers gain their uptime
			w.awaitTraffic(ctx)
		}
		if isFinal && w.readComplaints(ctx) || isOver {
			return nil
		}
		if isFinal {
			pause = slowInterval
		}

		w.showProgress()
		if !wait.For(ctx, pause) {
			return context.Cause(ctx)
		}
	}
}

// begin starts the time that failing pods have. A repeated swap or upgrade that has touched no pod gives
// them no reason to recover, so their time does not start again.
func (w *waiter) begin(ctx context.Context) error {
	w.judge.waitBegan = w.now().Truncate(time.Second)
	if w.hasStored && len(w.judge.restarted) == 0 {
		now, err := w.read(ctx)
		if err != nil || now.hasPodsOf(w.Before()) {
			return err
		}
	}
	w.judge.advance(w.now())
	return nil
}

// awaitTraffic waits until requests reach the Ready pods. It does not try again after a failure.
func (w *waiter) awaitTraffic(ctx context.Context) {
	if w.trafficErr == nil {
		w.trafficErr = traffic.Await(ctx, w.env, w.opt.Cluster, w.step)
	}
	w.routed = w.now()
}

// readComplaints reports whether the logs have shown all that they will.
func (w *waiter) readComplaints(ctx context.Context) (isDone bool) {
	calm := later(w.judge.progress, w.routed).Add(reconnection)
	complaints, isOpen := lastingComplaints(w.readNewComplaints(ctx, w.last), calm, w.now())
	w.complaints = complaints
	return !isOpen
}

func (w *waiter) showProgress() {
	var left []Ref
	for _, s := range w.last.standings {
		if s.isShort() {
			left = append(left, s.Ref)
		}
	}
	for _, r := range w.last.runs {
		if r.isOpen {
			left = append(left, r.Ref)
		}
	}
	if len(left) == 0 {
		w.step.Detail("reading logs")
		return
	}
	w.step.Detail(fmt.Sprintf("%d left; %s", len(left), left[0]))
}
