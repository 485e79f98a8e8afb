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

// clusters has the operations that a pool needs. Tests replace it with a fake.
type clusters interface {
	key(ctx context.Context, cfg *clusterconfig.Cluster) (string, error)
	// creations returns the creation IDs of the containers and networks of the named cluster.
	creations(ctx context.Context, name string) ([]string, error)
	create(ctx context.Context, cfg *clusterconfig.Cluster, creation string, timeout time.Duration) error
	reset(ctx context.Context, name string, timeout time.Duration) error
	kubeconfig(ctx context.Context, name string) ([]byte, error)
	pause(ctx context.Context, name string) error
	// delete changes no kubeconfig file other than the given one.
	delete(ctx context.Context, name, kubeconfig string) error
	startPauser() error
}

// engine implements clusters with kluster's operations.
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
	// A reset keeps local builds, but the next lease needs a stock cluster.
	if replaced, err := component.List(ctx, e.env, name); err != nil {
		return err
	} else if len(replaced) > 0 {
		return errors.New("it has a local build of " + replaced[0].Name)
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
