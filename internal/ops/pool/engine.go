package pool

import (
	"context"
	"errors"
	"time"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/internal/ops/lifecycle"
	"github.com/kluster-project/kluster/internal/ops/prepare"
	"github.com/kluster-project/kluster/internal/ops/reset"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// clusters is the interface through which a pool manages its clusters. Tests use a fake.
type clusters interface {
	key(ctx context.Context, cfg *clusterconfig.Cluster) (poolKey, error)
	// creations returns the IDs of the create operations that produced the named cluster's containers
	// and networks.
	creations(ctx context.Context, name string) ([]string, error)
	create(ctx context.Context, cfg *clusterconfig.Cluster, creation string, timeout time.Duration) error
	reset(ctx context.Context, name string, opt resetOptions) error
	saveEvidence(ctx context.Context, name, dir, failed string) error
	// kubeconfig may return known, which is an earlier result or nil.
	kubeconfig(ctx context.Context, name string, known []byte) ([]byte, error)
	canPause() bool
	pause(ctx context.Context, name string) error
	// delete deletes a cluster, and removes its context from the given kubeconfig file only.
	delete(ctx context.Context, name, kubeconfig string) error
	startMaintainer() error
}

type resetOptions struct {
	timeout time.Duration
	// clean is true if no test has used the cluster since its last reset.
	clean bool
	// images are the prepared images to load again, and waits the conditions to wait for afterwards.
	images []string
	waits  []v1alpha1.Wait
	// prepared lists all prepared images. A reset in the background does not know them.
	prepared     []string
	inBackground bool
	// otherBuild is true if images differ from those that the cluster was created with.
	otherBuild, reuse bool
	restart           reset.RestartPolicy
	// mustBeNew makes it an error if the reset had anything to undo.
	mustBeNew bool
}

// engine is the real implementation of the clusters interface.
type engine struct {
	env           *cluster.Env
	cache, client string
}

func (e *engine) creations(ctx context.Context, name string) ([]string, error) {
	return cluster.ValuesOf(ctx, e.env, provider.Selector{nodespec.LabelCluster: name}, nodespec.LabelCreation)
}

func (e *engine) create(ctx context.Context, cfg *clusterconfig.Cluster, creation string, timeout time.Duration) error {
	_, err := create.Run(ctx, e.env, create.Options{Config: cfg, ID: creation, Wait: timeout, NoKubeconfig: true})
	return err
}

func (e *engine) reset(ctx context.Context, name string, opt resetOptions) error {
	request := reset.Options{
		Cluster: name,
		Timeout: opt.timeout,
		Restart: opt.restart,
		Load:    prepare.ImageSources(opt.images),
	}
	request.Pool = reset.PoolOptions{
		Unused:     opt.clean,
		Prepared:   prepare.ImageSources(opt.prepared),
		Deferred:   opt.inBackground,
		OtherBuild: opt.otherBuild,
		AnyData:    opt.reuse,
		AwaitLoad: func(ctx context.Context, step status.Step) error {
			machines, err := cluster.Machines(ctx, e.env, name)
			if err != nil {
				return err
			}
			return prepare.Await(ctx, e.env, machines, opt.waits, step)
		},
	}
	result, err := reset.Recycle(ctx, e.env, request)
	_, locked := errors.AsType[*clusterlock.LockedError](err)
	switch {
	case locked:
		if err := e.awaitUnlocked(ctx, name, opt.timeout); err != nil {
			return err
		}
		return e.reset(ctx, name, opt)
	case err != nil:
		return err
	case opt.mustBeNew && len(result.Changes)+len(result.Pods) > 0:
		return errors.New("it has changed since it was created")
	case opt.clean && len(result.Changes) > 0: // whatever changed the objects may have changed data too
		return e.reset(ctx, name, resetOptions{timeout: opt.timeout, prepared: opt.prepared, restart: opt.restart})
	}
	if !opt.mustBeNew {
		for _, kept := range result.KeptPods {
			e.env.Reporter.Note("%s", kept)
		}
	}
	return nil
}

// awaitUnlocked waits for a command of the last lease that is still running, or whose lock has yet to
// expire.
func (e *engine) awaitUnlocked(ctx context.Context, name string, timeout time.Duration) error {
	for began, noted := time.Now(), false; ; noted = true {
		held, err := clusterlock.Sweep(ctx, e.env, name)
		if held == nil {
			return err
		}
		if time.Since(began) > max(timeout, 2*clusterlock.LeaseTime) {
			return held
		}
		if !noted {
			e.env.Reporter.Note("waiting for the lock of cluster %q, which %s holds", name, held.By)
		}
		if !wait.For(ctx, checkEvery) {
			return context.Cause(ctx)
		}
	}
}

func (e *engine) kubeconfig(ctx context.Context, name string, known []byte) ([]byte, error) {
	access, err := e.env.Provider.Access(ctx)
	if err != nil {
		return nil, err
	}
	// In a container, over SSH or with nodes as pods, reading the kubeconfig also opens the way to its server.
	if known != nil && access.Machine == "" && !access.SSH && e.env.HostCluster() == nil {
		return known, nil
	}
	return cluster.Kubeconfig(ctx, e.env, name, false)
}

func (e *engine) canPause() bool { return provider.Lacks(e.env.Provider.Abilities().Pauser) == nil }

func (e *engine) pause(ctx context.Context, name string) error {
	_, err := lifecycle.Run(ctx, e.env, lifecycle.Options{Verb: lifecycle.Pause, Cluster: name})
	return err
}

func (e *engine) delete(ctx context.Context, name, kubeconfig string) error {
	_, err := cleanup.Delete(ctx, e.env, name, kubeconfig)
	return err
}

func (e *engine) startMaintainer() error {
	if e.env.Binary == "" {
		return errors.New("kluster binary not found in PATH")
	}
	cmd := e.env.Background("pool", MaintainVerb)
	cmd.Env = append(cmd.Env, "KLUSTER_CACHE="+e.cache)
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() { _ = cmd.Wait() }() // avoids a zombie process
	return nil
}
