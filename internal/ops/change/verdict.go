package change

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/evidence/nodehistory"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/ops/usercheck"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/spec/changespec"
)

// This file has what comes before a command's first change, and after its last.

// Begin checks that etcd's quorum allows the command to act on the named nodes, runs the user's check, and
// finds out what works. Call it before the first change.
func (c *Change) Begin(ctx context.Context, nodes ...string) error {
	if err := c.CheckQuorum(ctx, nodes...); err != nil {
		return err
	}
	c.hasBegun = true

	switch {
	case c.Kind.Nodes == changespec.Stops && (c.Kind.Verdict == changespec.NoVerdict || !c.isAllRunning()):
		return nil
	case c.Kind.Verdict == changespec.StoresBaseline:
		return c.storeBaseline(ctx)
	case c.Kind.Verdict == changespec.NoVerdict, c.Kind.Recovers != changespec.First && !c.isAllRunning():
		c.Survey(ctx)
		return context.Cause(ctx)
	}

	inherited, err := c.inherit(ctx)
	if err != nil {
		return err
	}
	if err := c.checkBefore(ctx, inherited); err != nil {
		return err
	}
	c.measure(ctx, inherited)
	c.began = time.Now()
	return context.Cause(ctx)
}

// measure surveys the cluster while it measures the workloads.
func (c *Change) measure(ctx context.Context, inherited baseline) {
	var survey sync.WaitGroup
	defer survey.Wait()
	if c.Connect(ctx) == nil { // otherwise the verdict has the error
		survey.Go(func() { c.Survey(ctx) })
	}
	c.Workloads = workload.Begin(ctx, c.Cluster, c.workloadOptions(inherited))
}

// Skip takes the place of Begin if the command finds nothing to change.
func (c *Change) Skip() { c.hasBegun = true }

// inherit returns the baseline that an earlier command has left for this one.
func (c *Change) inherit(ctx context.Context) (baseline, error) {
	if c.Kind.Trial {
		err := c.readBaseline(ctx)
		return c.stored.baseline, err
	}
	if c.record.Command != c.Kind.Name {
		return baseline{}, nil
	}
	c.ownsRecord = true
	return c.record.Baseline, nil
}

func (c *Change) checkBefore(ctx context.Context, inherited baseline) error {
	switch {
	case c.Check == "":
		return nil
	case inherited.Check == c.checkDigest():
		c.Reporter.Note("the check has already passed, before the change was interrupted")
		return nil
	}
	return usercheck.Before(ctx, c.Env, c.Name, c.Check)
}

// storeBaseline records the workloads for the next start, unless that would replace an unfinished change.
func (c *Change) storeBaseline(ctx context.Context) error {
	if err := c.readRecord(ctx); err != nil {
		c.Reporter.Note("warning: cannot record the state of the workloads: %v", err)
		return context.Cause(ctx)
	}
	if !c.record.isEmpty() && c.record.Command != c.Kind.Name {
		return c.checkFailed()
	}

	c.measure(ctx, baseline{})
	if len(c.Workloads.Baseline().Workloads) == 0 { // the API is down, perhaps from an earlier stop
		return context.Cause(ctx)
	}
	return c.SaveRecord(ctx)
}

// BeginAfter makes up for Begin, if that could not measure the workloads or was not called. It uses the
// baseline of the last stop once all machines are back. since has the times at which nodes came back.
func (c *Change) BeginAfter(ctx context.Context, since map[string]time.Time) {
	endsStop := c.record.Command == changespec.Stop.Name && c.isAllRunning()
	c.ownsRecord = c.ownsRecord || endsStop
	if c.record.Command == changespec.Stop.Name {
		c.before = slices.Concat(c.before, c.record.NotReady)
	}

	switch {
	case c.Workloads != nil && len(c.Workloads.Before().Workloads()) > 0:
	case endsStop:
		c.Workloads = workload.BeginAfter(ctx, c.Cluster, c.workloadOptions(c.record.Baseline), since)
	default:
		c.Workloads = workload.BeginAfter(ctx, c.Cluster, c.workloadOptions(baseline{}), since)
	}
}

func (c *Change) workloadOptions(inherited baseline) workload.Options {
	return workload.Options{Trial: c.Kind.Trial, Watch: c.Watch, Inherited: inherited.Baseline, Removing: c.Removing}
}

// end takes the command's result, and returns it with the outcome.
func (c *Change) end(ctx context.Context, result error) (outcome.Outcome, error) {
	if c.Kind.Drains { // what crashes from now on does so on nodes that are ready
		c.noteDisturbance(ctx)
	} else {
		defer c.noteDisturbance(ctx)
	}
	if c.Kind.Verdict != changespec.GivesVerdict && c.Kind.Nodes != changespec.Adds {
		return outcome.Outcome{}, result
	}

	o, err := c.judge(ctx, result)
	isOwn := c.Workloads != nil && !errors.Is(context.Cause(ctx), clusterlock.ErrLockLost)
	if isOwn { // otherwise the record may be another command's
		if err := c.closeRecord(ctx); err != nil {
			c.Reporter.Note("warning: cannot record the end of the change: %v", err)
		}
	}
	return o, err
}

// judge has no outcome if the change has failed for another reason than a broken workload.
func (c *Change) judge(ctx context.Context, result error) (outcome.Outcome, error) {
	if result != nil && !errors.Is(result, drain.ErrReplicasDown) {
		return outcome.Outcome{}, result
	}

	if c.Kind.Verdict == changespec.GivesVerdict {
		steps.Announce(ctx, "verdict")
	}
	o, err := c.settle(ctx)
	verdict := o.Verdict
	if err != nil || verdict == nil {
		return o, cmp.Or(result, err)
	}
	if c.Kind.Trial && verdict.All != nil {
		c.unconfirmed = new(c.Workloads.Unconfirmed(verdict))
	}
	if c.Amend != nil {
		c.Amend(ctx, verdict)
	}
	if result != nil || c.Check == "" {
		return o, result
	}

	verdict.Check, err = usercheck.After(ctx, c.Env, c.Name, c.Check, c.began, verdict.Broken)
	return o, err
}

func (c *Change) noteDisturbance(ctx context.Context) {
	if c.Disturbed {
		nodehistory.NoteCommand(ctx, c.Provider, c.Name, c.Kind.Command, c.began)
	}
}
