package workload

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/ready"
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
		now, err = c.latest.withCurrentPods(ctx, c.cluster.Client)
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
	now, err := Read(ctx, c.cluster.Client)
	if err != nil {
		return nil, err
	}
	c.fullRead = time.Now()
	if c.now().Sub(c.judge.progress) <= errorPatience/2 { // no rule needs events yet
		return now, nil
	}
	if err := now.readSilentNodes(ctx, c.cluster.Client); err != nil {
		return nil, err
	}
	return now, now.readEvents(ctx, c.cluster.Client)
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
	routed time.Time
	// skipsServices is true if requests did not reach the pods before, or have failed to.
	skipsServices bool
	logs          logFindings
}

// wait looks until the verdict is certain, or timeout has passed.
func (w *waiter) wait(ctx context.Context, timeout time.Duration) error {
	if w.err != nil {
		return w.err
	}
	deadline := time.Now().Add(timeout)
	if !w.opt.Trial { // the turns of a trial report its progress, and a repeated one has none
		w.NoteProgress()
	}

	for {
		began := time.Now()
		l, err := w.look(ctx)
		if err != nil {
			return err
		}
		w.last = l
		pause := max(pollInterval, 2*time.Since(began)) // a big cluster or a measurement takes CPU time from the pods

		isFinal := w.isFinal(l) || time.Now().After(deadline)
		switch {
		case !isFinal && slices.ContainsFunc(l.standings, standing.isDown):
			w.routed = time.Time{}
		case w.routed.IsZero(): // meanwhile, young containers gain their uptime
			w.awaitServices(ctx, deadline)
		}
		if isFinal && w.readComplaints(ctx) {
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

// awaitServices waits until requests reach the Ready pods, because their errors count only from then on. The
// command's last wait reports a failure.
func (w *waiter) awaitServices(ctx context.Context, deadline time.Time) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	if slices.ContainsFunc(w.last.standings, standing.isDown) { // such as kube-proxy
		ctx, cancel = context.WithTimeout(ctx, ready.SettleTime)
		defer cancel()
	}
	if !w.skipsServices {
		w.skipsServices = len(ready.Wait(ctx, w.step, ready.Services(w.cluster))) > 0
	}
	w.routed = w.now()
}

// readComplaints reports whether the logs have shown all that they will.
func (w *waiter) readComplaints(ctx context.Context) (isDone bool) {
	calm := later(w.judge.progress, w.routed).Add(reconnection)
	found, unread := w.readNewComplaints(ctx, w.last)
	warnings, mayContinue := lastingComplaints(found, calm, w.now())
	w.logs = logFindings{warnings: warnings, unread: unread}

	isOpen := mayContinue || len(unread) > 0 // a kubelet that has just started may not serve logs yet
	return !isOpen || !w.now().Before(calm.Add(complaintPatience))
}

// showProgress names a workload that the wait is for.
func (w *waiter) showProgress() {
	var left []string
	for _, r := range xslices.Filter(w.last.runs, func(r runs) bool { return r.isOpen }) {
		left = append(left, r.String()+" is still starting")
	}
	for _, s := range xslices.Filter(w.last.standings, standing.isShort) {
		if !s.isDown() {
			left = append(left, "watching "+s.String())
		} else if !w.judge.isLost(s, w.last.State) {
			left = slices.Insert(left, 0, s.String()+w.describeWait(s))
		}
	}

	if len(left) == 0 {
		w.step.Detail("reading logs")
		return
	}
	w.step.Detail(fmt.Sprintf("%d left; %s", len(left), left[0]))
}

// describeWait completes the name of a workload that is down, and may come back.
func (w *waiter) describeWait(s standing) string {
	for _, pod := range s.down {
		if _, crashed := w.judge.lastCrashOf(pod, s.Ref); crashed {
			return " has crashed, and gets another attempt"
		}
		if deadline, exists := w.judge.deadlineOf(pod, w.judge.expected[s.Ref]); exists {
			return " is still starting, and has until " + deadline.Add(-w.clockAhead).Local().Format(time.TimeOnly)
		}
	}
	return " is still starting"
}

// conclude waits, and judges the last look even after a timeout.
func (w *waiter) conclude(ctx context.Context, timeout time.Duration) *Verdict {
	err := w.wait(ctx, timeout)
	if hasTimedOut(ctx) && w.last.State != nil {
		ctx, err = context.WithoutCancel(ctx), nil
	}
	if err = wait.CauseOr(ctx, err); err != nil {
		return &Verdict{Broken: []Broken{}, Error: err.Error(), Trial: w.opt.Trial}
	}
	return w.verdictOf(ctx, w.last, w.logs)
}
