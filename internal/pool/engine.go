package pool

import (
	"context"
	"errors"
	"time"

	"github.com/kluster-project/kluster/internal/checkpoint"
	"github.com/kluster-project/kluster/internal/cleanup"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/component"
	"github.com/kluster-project/kluster/internal/create"
	"github.com/kluster-project/kluster/internal/lifecycle"
	"github.com/kluster-project/kluster/provider"
)

// clusters is the interface through which a pool manages its clusters. Tests use a fake.
type clusters interface {
	key(ctx context.Context, cfg *clusterconfig.Cluster) (string, error)
	// creations returns the IDs of the create operations that produced the named cluster's containers
	// and networks.
	creations(ctx context.Context, name string) ([]string, error)
	create(ctx context.Context, cfg *clusterconfig.Cluster, creation string, timeout time.Duration) error
	reset(ctx context.Context, name string, timeout time.Duration) error
	kubeconfig(ctx context.Context, name string) ([]byte, error)
	pause(ctx context.Context, name string) error
	// delete deletes a cluster, and removes its context from the given kubeconfig file only.
	delete(ctx context.Context, name, kubeconfig string) error
	startPauser() error
}

// engine is the real implementation of the clusters interface.
type engine struct {
	env          *cluster.Env
	cache, scope string
}

func (e *engine) creations(ctx context.Context, name string) ([]string, error) {
	return e.env.ValuesOf(ctx, provider.Selector{nodespec.LabelCluster: name}, nodespec.LabelCreation)
}

func (e *engine) create(ctx context.Context, cfg *clusterconfig.Cluster, creation string, timeout time.Duration) error {
	_, err := create.Run(ctx, e.env, create.Options{Config: cfg, ID: creation, Wait: timeout, NoKubeconfig: true})
	return err
}

func (e *engine) reset(ctx context.Context, name string, timeout time.Duration) error {
	// A reset would keep user-supplied binaries, so fail and let the pool recreate the cluster.
	if replaced, err := component.List(ctx, e.env, name); err != nil {
		return err
	} else if len(replaced) > 0 {
		return errors.New("the cluster runs a local build of " + replaced[0].Name)
	}
	return checkpoint.Recycle(ctx, e.env, name, timeout)
}

func (e *engine) kubeconfig(ctx context.Context, name string) ([]byte, error) {
	return e.env.Kubeconfig(ctx, name, false)
}

func (e *engine) pause(ctx context.Context, name string) error {
	_, err := lifecycle.Run(ctx, e.env, lifecycle.Options{Verb: lifecycle.Pause, Cluster: name})
	return err
}

func (e *engine) delete(ctx context.Context, name, kubeconfig string) error {
	_, err := cleanup.Delete(ctx, e.env, name, kubeconfig)
	return err
}

func (e *engine) startPauser() error {
	if provider.Lacks(e.env.Provider.Abilities().Pauser) != nil {
		return nil
	}
	if e.env.Binary == "" {
		return errors.New("kluster binary not found in PATH")
	}
	cmd := e.env.Background("pool", PauseVerb)
	cmd.Env = append(cmd.Env, "KLUSTER_CACHE="+e.cache)
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() { _ = cmd.Wait() }() // avoids a zombie process
	return nil
}
