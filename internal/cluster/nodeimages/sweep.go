package nodeimages

import (
	"context"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/provider"
)

// SweepBuilds removes the temporary build containers that dead processes left behind.
func SweepBuilds(ctx context.Context, env *cluster.Env) error {
	dead, err := DeadBuilds(ctx, env)
	if err != nil {
		return err
	}
	for _, n := range dead {
		if err := RemoveBuild(ctx, env, n); err != nil {
			return err
		}
	}
	return nil
}

// DeadBuilds returns the temporary build containers left by kluster processes that have exited.
func DeadBuilds(ctx context.Context, env *cluster.Env) ([]cluster.Node, error) {
	nodes, err := env.Select(ctx, provider.Selector{clusterlock.BuildLabel: ""})
	if err != nil {
		return nil, err
	}
	var dead []cluster.Node
	for _, n := range nodes {
		by, err := clusterlock.HolderOf(ctx, n)
		if err != nil {
			return nil, err
		}
		if by == nil {
			dead = append(dead, n)
		}
	}
	return dead, nil
}

// RemoveBuild removes a temporary build container, its volumes and its image tag.
func RemoveBuild(ctx context.Context, env *cluster.Env, n cluster.Node) error {
	if err := env.Provider.Remove(ctx, provider.Selector{clusterlock.BuildLabel: n.Labels[clusterlock.BuildLabel]}); err != nil {
		return err
	}
	if !strings.HasPrefix(n.Image, sandboxRepository+":") {
		return nil // not a temporary build image, so keep it
	}
	return env.ImageStore().RemoveImage(ctx, n.Image)
}
