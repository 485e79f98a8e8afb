package reset

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/faultrecord"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/evidence/nodehistory"
	"github.com/kluster-project/kluster/internal/ops/fault"
	"github.com/kluster-project/kluster/internal/ops/load"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
)

// Options configures Run and Restore.
type Options struct {
	// Name is the checkpoint to reset to. It defaults to the newest one.
	Cluster, Name string
	// Hard forces a full etcd restore and control plane restart, instead of editing the live etcd.
	Hard bool
	// KeepVolumes leaves the data in the existing volumes as it is.
	KeepVolumes bool
	Restart     RestartPolicy
	// Timeout limits the whole operation. It defaults to five minutes.
	Timeout time.Duration
	// Load holds images to load during the reset. The pods that use them restart, and the new state
	// replaces the checkpoint.
	Load []load.Options
	Pool PoolOptions

	pooled bool
}

// reset holds the state of one reset.
type reset struct {
	target *target
	opt    Options
	images []imagestream.Source
	from   *source
	// work is the part of goal that comes from from.work.
	work work
	goal goal
	// found holds the objects before the reset. first is the observation before any pod has stopped, and seen the
	// last one.
	found       state
	first, seen *observation
	plan        plan
	stopped     stopped
	seeding     seeding
	// loadedTags are the tags of the images that the reset has loaded.
	loadedTags []string
	// lostEmptyDirs are the directories of the unsaved volumes whose files did not come back.
	lostEmptyDirs []string
	result        Result

	hasFaults bool
}

var resetSteps = []steps.Step[*reset]{
	{Name: "repair", Title: "Repairing nodes", When: (*reset).hasBrokenNodes, Run: steps.Quiet((*reset).repairNodes)},
	{Name: "images", Title: "Restoring images", When: (*reset).hasOtherImages, Run: (*reset).restoreImages},
	{Name: "load", Title: "Loading images", When: func(r *reset) bool { return len(r.images) > 0 }, Run: (*reset).loadImages},
	{Name: "files", Title: "Comparing the pods' files", When: (*reset).comparesKeptPods, Run: steps.Quiet((*reset).findChangedPods)},
	{Name: "stop", Title: "Removing new pods and objects", Run: (*reset).stopWriters},
	{Name: "restore", When: func(r *reset) bool { return !r.isHard() }, Run: steps.Quiet((*reset).restoreObjects)},
	{Name: "stage etcd", Title: "Restoring etcd", When: (*reset).isHard, Run: steps.Quiet((*reset).stageEtcd)},
	{Name: "swap etcd", When: (*reset).isHard, Run: steps.Quiet((*reset).swapEtcd)},
	{Name: "control plane", Title: "Restarting the control plane", When: (*reset).isHard, Run: (*reset).waitControlPlanes},
	{Name: "clean", When: func(r *reset) bool { return !r.restarts() }, Run: steps.Quiet((*reset).startWriters)},
	{Name: "start", Title: "Starting controllers and pods", When: (*reset).restarts, Run: steps.Quiet((*reset).startWriters)},
	{Name: "pulls", Run: steps.Quiet((*reset).restorePulls)},
	{Name: "compare", Title: "Waiting for the cluster", When: func(r *reset) bool { return !r.isVerified() }, Run: (*reset).verify},
	{Name: "services", Title: "Waiting for Services", When: (*reset).changedEndpoints, Run: (*reset).awaitReady},
	{Name: "pods", Title: "Checking the pods", When: (*reset).checksPods, Run: steps.Quiet((*reset).checkPods)},
	{Name: "save work", When: (*reset).hasWorkToSave, Run: steps.Quiet((*reset).saveWork)},
	{Name: "save", Title: "Saving the checkpoint", When: (*reset).replacesCheckpoint, Run: steps.Quiet((*reset).saveAgain)},
}

func (r *reset) isHard() bool   { return r.plan.path == hardPath }
func (r *reset) restarts() bool { return r.plan.path > livePath }

// Run returns a cluster to a checkpoint. It first clears faults and starts the nodes that are not
// running. It succeeds only if the cluster then equals the checkpoint and its pods are Ready. A reset
// that is interrupted or killed is completed by the next one. If only files did not come back, it returns both a
// result and an error.
func Run(ctx context.Context, env *cluster.Env, opt Options) (*Result, error) {
	if err := CheckName(opt.Name); err != nil {
		return nil, err
	}
	return run(ctx, env, opt, func(t *target, ctx context.Context) (*source, error) { return t.load(ctx, opt.Name) })
}

type loader func(*target, context.Context) (*source, error)

func run(ctx context.Context, env *cluster.Env, opt Options, loadSource loader) (*Result, error) {
	began, limit := time.Now(), cmp.Or(opt.Timeout, 5*time.Minute)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, &steps.TimeoutError{
		Goal: "reset", After: limit, Advice: "see what still differs with kluster diff, or increase --timeout",
	})
	defer cancel()
	r, err := newReset(ctx, env, opt)
	if err != nil {
		return nil, err
	}
	if err := r.startMachines(ctx, loadSource); err != nil {
		return nil, err
	}
	if err := r.inspectOrRecover(ctx, loadSource); err != nil {
		return nil, err
	}
	r.first = r.seen
	// Locking takes longer than comparing, so a reset that has nothing to change takes no lock.
	switch {
	case r.hasWork():
		err = r.apply(ctx)
	case !opt.pooled:
		err = r.target.onNodes(ctx, func(apiservers.Member) agentapi.Request { return agentapi.Request{agentapi.StepClearHistory} })
	}
	if err != nil {
		return nil, err
	}

	r.completeResult()
	r.result.Seconds = time.Since(began).Seconds()
	return &r.result, r.result.err(r.from.title)
}

func (r *reset) completeResult() {
	r.result.Pods = xslices.Map(r.restartedUserPods(), nameOf)
	r.result.KeptPods = r.goal.keptPods(r.first, r.plan)
	if r.result.Changes == nil {
		r.result.Changes = []Change{}
	}
	r.result.Path, r.result.Hard = r.plan.path.String(), r.isHard()
	if r.isHard() {
		r.result.Reason = r.plan.reason
	}
	r.result.Volumes = xslices.Distinct(slices.Concat(r.result.Volumes, r.goal.volumesWithoutData(r.first), r.emptyDirResults()))
}

func (r *reset) restartedUserPods() []*corev1.Pod {
	return xslices.Filter(r.goal.saved.restarted(r.plan), r.goal.saved.isUsers)
}

// newReset checks the options and the cluster.
func newReset(ctx context.Context, env *cluster.Env, opt Options) (*reset, error) {
	images, err := openImages(ctx, env, opt.Load)
	if err != nil {
		return nil, err
	}
	t, err := find(ctx, env, opt.Cluster)
	if err != nil {
		return nil, err
	}
	held, err := clusterlock.Sweep(ctx, env, t.Name)
	if err != nil {
		return nil, err
	}
	if held != nil {
		return nil, held
	}
	r := &reset{target: t, opt: opt, images: images, seeding: seeding{}, result: Result{Cluster: t.Name}}
	r.plan = plan{policy: opt.Restart, allVolumes: !opt.KeepVolumes, isUnused: opt.Pool.Unused, isPooled: opt.pooled}
	if opt.Hard {
		r.plan.raise(hardPath, "requested")
	}
	return r, nil
}

// inspect loads the checkpoint or snapshot and looks at the cluster. It does so in parallel, because
// these execs take most of the time of a small reset.
func (r *reset) inspect(ctx context.Context, loadSource loader) error {
	group, each := errgroup.WithContext(ctx)
	group.Go(func() error {
		first := r.opt.view()
		first.UnlessFaulty = true
		first.clearHistory = r.opt.pooled // its evidence is saved
		if r.opt.Pool.Unused {
			first.measureVolumes, first.Probes = false, false
		}
		// On error, faults are cleared and the reset looks again.
		r.seen, _ = r.target.look(each, first)
		return nil
	})
	group.Go(func() (err error) {
		r.from, err = loadSource(r.target, each)
		return err
	})
	guarded, guardedErr := faultrecord.Guarded(ctx, r.target.Env, r.target.Name)
	if err := group.Wait(); err != nil {
		return err
	}
	r.hasFaults = r.seen == nil || guardedErr != nil || len(guarded) > 0
	if err := r.target.readConfigs(ctx, r.seen); err != nil {
		return err
	}
	r.result.Checkpoint = r.from.Name
	if err := r.checkSource(); err != nil || r.hasFaults {
		return err
	}
	return r.setGoal()
}

// setGoal adapts the checkpoint or snapshot to the nodes' current runtimes.
func (r *reset) setGoal() error {
	if err := checkSwaps(r.target, r.from, r.seen, r.opt.pooled); err != nil {
		return err
	}
	if err := r.from.followSwaps(r.target.nodes, r.seen.live); err != nil {
		return err
	}
	r.work, r.goal = r.from.work, r.from.goal(r.from.work)
	// A volume that restarted pods created has no saved data, so it goes with the rest of their work.
	if r.opt.pooled && !r.opt.Pool.Unused && len(r.work) > 0 && len(r.goal.keptVolumes(r.seen)) > 0 {
		r.dropWork()
	}
	if r.opt.Pool.OtherBuild {
		return r.from.checkOtherBuild(r.goal.saved, namesIn(r.images), r.opt.Pool.AnyData)
	}
	return nil
}

// checkSource returns an error if the cluster cannot return to the checkpoint or snapshot.
func (r *reset) checkSource() error {
	if r.opt.pooled && len(r.target.replaced) > 0 {
		return errors.New("the cluster runs a local build of " + r.target.replaced[0].Name)
	}
	if err := r.target.fits(r.from); err != nil {
		return err
	}
	if err := checkReadable(r.from); err != nil {
		return err
	}
	return checkReplaceable(r.from, r.opt)
}

// hasWork reports whether the reset has anything to change, wait for or report.
func (r *reset) hasWork() bool {
	if r.hasFaults || r.opt.Hard || len(r.images) > 0 || r.hasOtherImages() || r.comparesKeptPods() {
		return true
	}
	p := r.goal.extend(r.plan, r.seen)
	hasWarnings := len(r.goal.keptVolumes(r.seen)) > 0 || len(r.goal.emptyDirActions(r.seen, p, nil)) > 0
	return !r.goal.isIdle(p, r.seen) || !r.isVerified() || hasWarnings
}

func (r *reset) apply(ctx context.Context) error {
	work := changespec.Reset
	if r.opt.pooled {
		work = changespec.Recycle
	}
	ctx, unlock, err := r.target.lock(ctx, work)
	if err != nil {
		return err
	}
	defer unlock()
	if r.hasFaults {
		if _, err := fault.Clear(ctx, r.target.Env, r.target.Name); err != nil {
			return err
		}
		if err := r.look(ctx); err != nil {
			return err
		}
		if err := r.setGoal(); err != nil {
			return err
		}
	}
	if err := r.checkPeers(ctx); err != nil {
		return err
	}
	r.first = r.seen
	r.noteChanges()
	began := time.Now()
	if err := r.undo(ctx); err != nil { // the history stays, and must not blame the pods that the reset has killed
		nodehistory.NoteCommand(ctx, r.target.Provider, r.target.Name, "reset", began)
		return errors.Join(err, r.abandonSeeds(ctx))
	}
	return r.target.onNodes(ctx, func(n apiservers.Member) agentapi.Request {
		if r.replacesCheckpoint() {
			return agentapi.Request{agentapi.StepClearHistory}
		}
		record := r.goal.record(n.Name, r.seen)
		record.Started = r.goal.startedVolumes(n.Name, r.seen, r.plan)
		return agentapi.Request{agentapi.StepRecord.With(*record), agentapi.StepClearHistory}
	})
}

// undo runs the steps. If their path turns out not to be enough, it runs them on the hard path, and
// restarts all pods that lose no files.
func (r *reset) undo(ctx context.Context) error {
	r.stopped = stopped{pods: map[string][]types.UID{}}
	err := steps.Run(ctx, r, r.target.Reporter, steps.Back{}, resetSteps)
	unfinished, isUnfinished := errors.AsType[*unfinishedError](err)
	switch {
	case !isUnfinished:
		return errors.Join(err, r.startComponents(ctx, networkAgent, controllerManager, scheduler))
	case !r.isHard():
		r.plan.raise(hardPath, "the "+r.plan.path.String()+" path was not enough: "+unfinished.reason)
		r.target.Reporter.Note("trying the hard path, because %s", r.plan.reason)
		r.plan.isSecondTry = true
		if err := r.look(ctx); err != nil { // the last look did not measure the volumes
			return err
		}
		return r.undo(ctx)
	}
	return failure.With(fmt.Errorf("cannot reset cluster %q to %s: %w", r.target.Name, r.from.title, unfinished),
		failure.Hint("if a controller runs outside the cluster, stop it before the reset, or save its work: kluster checkpoint --cluster %s", r.target.Name),
		logsHint(r.target.Name))
}

func logsHint(cluster string) failure.Option {
	return failure.Hint("see why: kluster export logs --cluster %s", cluster)
}

// view returns what a reset must see to plan.
func (o Options) view() view {
	// A new cluster would pull the last push. Only a lease knows which images it would load instead.
	inspect := agentapi.Inspect{Probes: true, Layers: true, Refresh: o.pooled && !o.Pool.Deferred, Loaded: o.Pool.preparedNames()}
	return view{Inspect: inspect, measureVolumes: !o.KeepVolumes}
}

// look updates r.seen.
func (r *reset) look(ctx context.Context) error {
	seen, err := r.target.look(ctx, r.opt.view())
	if err == nil {
		r.seen = seen
	}
	return err
}

// noteChanges puts the differences into the result, the first time that etcd is readable.
func (r *reset) noteChanges() {
	if r.seen.live != nil && r.result.Changes == nil {
		r.found, r.result.Changes = r.seen.live, r.goal.changes(r.seen)
		r.result.Volumes = r.goal.keptVolumes(r.seen)
	}
}

// changedEndpoints reports whether kube-proxy has anything to catch up with.
func (r *reset) changedEndpoints() bool {
	isSame := func(a, b *object) bool { return bytes.Equal(a.stored, b.stored) }
	return r.isHard() || !slices.EqualFunc(r.found.under(services, endpointSlices), r.seen.live.under(services, endpointSlices), isSame)
}

// awaitReady waits for the Services. Only the hard path disturbs the rest of what makes a cluster ready.
func (r *reset) awaitReady(ctx context.Context, step status.Step) error {
	c := r.target.Cluster
	if err := c.Connect(ctx); err != nil {
		return err
	}
	conditions := []ready.Condition{ready.Services(c)}
	if r.isHard() {
		conditions = ready.Conditions(c, c.Nodes(), time.Time{})
	}

	caused, remaining := ready.WaitExcept(ctx, step, r.from.NotReady, conditions...)
	r.result.AlreadyBroken = remaining
	return caused.Err(context.Cause(ctx))
}

// checkReadable returns an error if the saved Pod or Node objects are encrypted in etcd. A reset
// must read them to decide which running pods to keep.
func checkReadable(from *source) error {
	o, found := xslices.Find(stateOf(from.db).under(pods, nodes), func(o *object) bool { return bytes.HasPrefix(o.stored, []byte("k8s:enc:")) })
	if !found {
		return nil
	}
	return cluster.PreconditionError(fmt.Errorf("cannot reset to %s: %s is encrypted in etcd", from.title, o.key),
		"leave pods and nodes out of the cluster's EncryptionConfiguration")
}
