package checkpoint

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/fault"
	"github.com/kluster-project/kluster/internal/lifecycle"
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
	Seconds          float64  `json:"seconds"`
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
	*target
	from   *source
	goal   goal
	done   progress
	result Result

	early  *observation // cluster state prefetched while the checkpoint loaded; nil once used
	staged pass         // the pass whose edits a hard reset writes to the new etcd data
}

var resetPlan = []steps.Step[*reset]{
	{Name: "undo", Title: "Undoing changes", When: func(r *reset) bool { return !r.result.Hard }, Run: (*reset).undo},
	{Name: "stage etcd", Title: "Restoring etcd", When: (*reset).isHard, Run: steps.Quiet((*reset).stageEtcd)},
	{Name: "swap etcd", When: (*reset).isHard, Run: steps.Quiet((*reset).swapEtcd)},
	{Name: "control plane", Title: "Restarting the control plane", When: (*reset).isHard, Run: (*reset).waitControlPlanes},
	{Name: "compare", Title: "Comparing with the checkpoint", When: (*reset).isHard, Run: (*reset).finishHard},
	{Name: "services", When: func(r *reset) bool { return r.done.newEndpoints }, Run: steps.Quiet((*reset).waitProxies)},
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

// Recycle resets a cluster's objects and volumes to their state right after cluster creation. It
// deletes all checkpoints saved since then.
func Recycle(ctx context.Context, env *cluster.Env, name string, timeout time.Duration) error {
	_, err := run(ctx, env, ResetOptions{Cluster: name, Volumes: true, Timeout: timeout}, func(t *target, ctx context.Context) (*source, error) {
		from, err := t.loadWith(ctx, "get_only", Created)
		if err == nil && from.Replaced {
			err = fmt.Errorf("%s was overwritten and no longer holds the cluster's initial state", from.title)
		}
		return from, err
	})
	return err
}

type loader func(*target, context.Context) (*source, error)

func run(ctx context.Context, env *cluster.Env, opt ResetOptions, load loader) (*Result, error) {
	began, limit := time.Now(), cmp.Or(opt.Timeout, 5*time.Minute)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, &steps.TimeoutError{
		Goal: "reset", After: limit, Advice: "see what still differs with kluster diff, or increase --timeout",
	})
	defer cancel()
	t, err := open(ctx, env, opt.Cluster)
	if err == nil {
		err = t.startMachines(ctx)
	}
	if err != nil {
		return nil, err
	}
	ctx, unlock, err := t.lock(ctx, cluster.ResetWork)
	if err != nil {
		return nil, err
	}
	defer unlock()
	r := &reset{target: t}
	if err := r.begin(ctx, load); err != nil {
		return nil, err
	}
	from := r.from
	r.goal = from.goal()
	r.done.allVolumesStale = opt.Volumes && slices.ContainsFunc(from.Nodes, func(n Node) bool { return len(n.Volumes) > 0 })
	r.result = Result{Cluster: t.name, Checkpoint: from.Name, Hard: opt.Hard}
	if opt.Hard {
		r.result.Reason = "requested"
	}
	if err := steps.Run(ctx, r, env.Reporter, steps.Back{}, resetPlan); err != nil {
		return nil, err
	}
	if r.result.Changes == nil {
		r.result.Changes = []Change{}
	}
	r.result.Volumes = xslices.Distinct(r.result.Volumes)
	r.result.Seconds = time.Since(began).Seconds()
	return &r.result, nil
}

// begin loads and validates the checkpoint or snapshot, and then clears any injected faults.
func (r *reset) begin(ctx context.Context, load loader) (err error) {
	// Inspect the cluster, list faults and load the checkpoint in parallel. Each needs an exec in a
	// node, and these execs take most of the time of a small reset.
	lookCtx, stopLooking := context.WithCancel(ctx)
	defer stopLooking()
	var others sync.WaitGroup
	var hasFaults bool
	others.Go(func() {
		if seen, err := r.look(lookCtx); err == nil { // on error, the reset loop retries
			r.early = seen
		}
	})
	others.Go(func() {
		active, err := fault.List(ctx, r.Env, r.name)
		if hasFaults = err != nil || len(active) > 0; hasFaults {
			stopLooking()
		}
	})
	if r.from, err = load(r.target, ctx); err == nil {
		err = cmp.Or(r.fits(r.from), checkReadable(r.from))
	}
	if err != nil {
		stopLooking()
	}
	if others.Wait(); err == nil && hasFaults {
		r.early = nil
		_, err = fault.Clear(ctx, r.Env, r.name)
	}
	return err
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
	if r.result.Reason, err = r.converge(ctx, step); r.result.Reason == "" {
		return err
	}
	r.result.Hard = true
	return status.Skip(r.result.Reason)
}
