package checkpoint

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/fault"
	"github.com/kluster-project/kluster/internal/fault/faultrecord"
	"github.com/kluster-project/kluster/internal/fault/faultspec"
	"github.com/kluster-project/kluster/internal/lifecycle"
	"github.com/kluster-project/kluster/internal/load"
	"github.com/kluster-project/kluster/internal/load/imagestream"
	"github.com/kluster-project/kluster/provider"
)

// ResetOptions configures Reset and Restore.
type ResetOptions struct {
	// Name is the checkpoint to reset to. It defaults to the newest one.
	Cluster, Name string
	// Hard forces a full etcd restore and control plane restart, instead of editing the live etcd.
	Hard bool
	// Volumes also restores the data in the volumes that existed when the checkpoint was saved.
	Volumes bool
	// Timeout limits the whole operation. It defaults to five minutes.
	Timeout time.Duration
	// Load holds images to load after the reset. The pods that use them restart, and the new state
	// replaces the checkpoint. AwaitLoad, if set, waits for more than those pods.
	Load      []load.Options
	AwaitLoad func(context.Context, status.Step) error

	pooled bool
}

// Result is the outcome of a reset.
type Result struct {
	Cluster    string `json:"cluster"`
	Checkpoint string `json:"checkpoint"`
	// Hard is true if the reset did a full etcd restore. Reason says why that was needed.
	Hard   bool   `json:"hard"`
	Reason string `json:"reason,omitempty"`
	// Changes lists what was undone. It is empty if etcd was unreadable.
	Changes []Change `json:"changes"`
	// Volumes lists the volumes that were deleted, restored or kept.
	Volumes []VolumeResult `json:"volumes,omitempty"`
	// NodesWithoutData lists the nodes that were not running when a snapshot was saved.
	NodesWithoutData []string `json:"nodesWithoutData,omitempty"`
	// Restarted lists the pods that were replaced because of a loaded image, as NAMESPACE/NAME. Finished
	// lists those that ran the old image to completion, and did not run again.
	Restarted []string `json:"restarted,omitempty"`
	Finished  []string `json:"finished,omitempty"`
	Seconds   float64  `json:"seconds"`
}

// VolumeResult says what a reset did with a volume's directory on a node.
type VolumeResult struct {
	Action VolumeAction `json:"action"`
	Node   string       `json:"node"`
	Path   string       `json:"path"`
}

// VolumeAction is what a reset did with a volume.
type VolumeAction string

// A volume is kept if the saved state neither has it nor proves that it is new. It is restored empty
// if it is missing and the snapshot has no volume data.
const (
	VolumeDeleted       VolumeAction = "deleted"
	VolumeRestored      VolumeAction = "restored"
	VolumeRestoredEmpty VolumeAction = "restored-empty"
	VolumeKept          VolumeAction = "kept"
)

// reset holds the state of one reset.
type reset struct {
	target *target
	opt    ResetOptions
	images []imagestream.Source
	from   *source
	goal   goal
	done   progress
	result Result

	hasFaults bool
	early     *observation // cluster state prefetched while the checkpoint loaded; nil once used
	staged    pass         // the pass whose edits a hard reset writes to the new etcd data
}

var resetPlan = []steps.Step[*reset]{
	{Name: "undo", Title: "Undoing changes", When: func(r *reset) bool { return !r.result.Hard }, Run: (*reset).undo},
	{Name: "stage etcd", Title: "Restoring etcd", When: (*reset).isHard, Run: steps.Quiet((*reset).stageEtcd)},
	{Name: "swap etcd", When: (*reset).isHard, Run: steps.Quiet((*reset).swapEtcd)},
	{Name: "control plane", Title: "Restarting the control plane", When: (*reset).isHard, Run: (*reset).waitControlPlanes},
	{Name: "compare", Title: "Comparing with the checkpoint", When: (*reset).isHard, Run: (*reset).finishHard},
	{Name: "services", When: func(r *reset) bool { return r.done.newEndpoints }, Run: steps.Quiet((*reset).waitProxies)},
	{Name: "load", Title: "Loading images", When: (*reset).loads, Run: (*reset).loadImages},
	{Name: "restart", Title: "Restarting their pods", When: (*reset).loads, Run: (*reset).restartPods},
	{Name: "save", Title: "Saving the checkpoint", When: (*reset).hasRestarted, Run: steps.Quiet((*reset).saveAgain)},
}

func (r *reset) isHard() bool { return r.result.Hard }

// Reset returns a cluster to a checkpoint. It first clears faults and starts the nodes that are not
// running. It succeeds only if the cluster then equals the checkpoint and its pods are Ready. A reset
// that is interrupted or killed is completed by the next one.
func Reset(ctx context.Context, env *cluster.Env, opt ResetOptions) (*Result, error) {
	if err := CheckName(opt.Name); err != nil {
		return nil, err
	}
	return run(ctx, env, opt, func(t *target, ctx context.Context) (*source, error) { return t.load(ctx, opt.Name) })
}

// Recycle resets a pool's cluster to its state right after cluster creation, and deletes all
// checkpoints saved since then. It fails if a reset cannot return the cluster to that state.
func Recycle(ctx context.Context, env *cluster.Env, opt ResetOptions) (*Result, error) {
	opt.pooled = true
	return run(ctx, env, opt, func(t *target, ctx context.Context) (*source, error) {
		from, err := t.loadWith(ctx, "get_only", Created)
		if err == nil && from.Replaced {
			err = fmt.Errorf("%s was overwritten and no longer holds the cluster's initial state", from.title)
		}
		return from, err
	})
}

type loader func(*target, context.Context) (*source, error)

func run(ctx context.Context, env *cluster.Env, opt ResetOptions, loadSource loader) (*Result, error) {
	began, limit := time.Now(), cmp.Or(opt.Timeout, 5*time.Minute)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, &steps.TimeoutError{
		Goal: "reset", After: limit, Advice: "see what still differs with kluster diff, or increase --timeout",
	})
	defer cancel()
	r, err := newReset(ctx, env, opt)
	if err != nil {
		return nil, err
	}
	if err := r.inspect(ctx, loadSource); err != nil {
		return nil, err
	}
	// Locking takes longer than comparing, so a reset that has nothing to change takes no lock.
	if r.hasWork() {
		if err := r.apply(ctx); err != nil {
			return nil, err
		}
	}
	if r.result.Changes == nil {
		r.result.Changes = []Change{}
	}
	r.result.Volumes = xslices.Distinct(r.result.Volumes)
	r.result.Seconds = time.Since(began).Seconds()
	return &r.result, nil
}

// newReset checks the options and the cluster, and starts the machines that are not running.
func newReset(ctx context.Context, env *cluster.Env, opt ResetOptions) (*reset, error) {
	images, err := openImages(ctx, env, opt.Load)
	if err != nil {
		return nil, err
	}
	t, err := find(ctx, env, opt.Cluster)
	if err != nil {
		return nil, err
	}
	held, err := clusterlock.Sweep(ctx, env, t.name)
	if err != nil {
		return nil, err
	}
	if held != nil {
		return nil, held
	}
	if err := t.startMachines(ctx); err != nil {
		return nil, err
	}
	r := &reset{target: t, opt: opt, images: images, result: Result{Cluster: t.name, Hard: opt.Hard}}
	if opt.Hard {
		r.result.Reason = "requested"
	}
	return r, nil
}

// inspect loads the checkpoint or snapshot and looks at the cluster. It does so in parallel, because
// these execs take most of the time of a small reset.
func (r *reset) inspect(ctx context.Context, loadSource loader) error {
	group, each := errgroup.WithContext(ctx)
	group.Go(func() error {
		// On error, faults are cleared and the reset loop looks again.
		r.early, _ = r.target.look(each, "inspect_unless_faulty", faultspec.StateDir)
		return nil
	})
	group.Go(func() (err error) {
		r.from, err = loadSource(r.target, each)
		if err == nil {
			r.goal = r.from.goal()
		}
		return err
	})
	guarded, guardedErr := faultrecord.Guarded(ctx, r.target.Provider, r.target.name)
	if err := group.Wait(); err != nil {
		return err
	}
	r.hasFaults = r.early == nil || guardedErr != nil || len(guarded) > 0
	if err := r.target.readConfigs(ctx, r.early); err != nil {
		return err
	}
	r.done.allVolumesStale = r.opt.Volumes && r.from.hasVolumes()
	r.result.Checkpoint = r.from.Name
	return r.checkSource()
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
	return r.checkReplaceable()
}

// hasWork reports whether the reset has anything to change, wait for or report.
func (r *reset) hasWork() bool {
	if r.hasFaults || r.opt.Hard || r.loads() {
		return true
	}
	first := r.goal.decide(r.early, r.done, 0)
	return first.phase != finished || len(first.edits)+len(first.todo)+len(r.goal.keptVolumes(r.early)) > 0
}

func (r *reset) apply(ctx context.Context) error {
	work := clusterlock.ResetWork
	if r.opt.pooled {
		work = clusterlock.RecycleWork
	}
	ctx, unlock, err := r.target.lock(ctx, work)
	if err != nil {
		return err
	}
	defer unlock()
	if r.hasFaults {
		r.early = nil
		if _, err := fault.Clear(ctx, r.target.Env, r.target.name); err != nil {
			return err
		}
	}
	return steps.Run(ctx, r, r.target.Reporter, steps.Back{}, resetPlan)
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

const startTimeout = time.Minute

// startMachines starts or resumes the machines that are not running.
func (t *target) startMachines(ctx context.Context) error {
	if !slices.ContainsFunc(t.machines, func(n provider.Node) bool { return n.State != provider.StateRunning }) {
		return nil
	}
	_, err := lifecycle.Run(ctx, t.Env, lifecycle.Options{Verb: lifecycle.Start, Cluster: t.name, Timeout: startTimeout})
	if _, late := errors.AsType[*steps.TimeoutError](err); late && ctx.Err() == nil {
		return nil // continue: the nodes may become Ready only after the reset
	}
	return err
}

// undo tries to reset the cluster by editing the live etcd. If that is not enough, it sets
// r.result.Hard, so that the following steps do a full etcd restore.
func (r *reset) undo(ctx context.Context, step status.Step) (err error) {
	r.result.Reason, err = r.converge(ctx, step)
	if r.result.Reason == "" {
		return err
	}
	r.result.Hard = true
	return status.Skip(r.result.Reason)
}
