package nodeimages

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"sync"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/provider"
)

// HelperPrefix is the name prefix of helper containers.
const HelperPrefix = "kluster-helper-"

// Helper is a temporary container without a network, used to access a volume.
type Helper struct {
	cluster.Node
	// Remove removes the container, even if the context is canceled.
	Remove func() error
}

// NewHelper creates a helper from a node image without starting it. It first removes helpers left
// by killed commands.
func NewHelper(ctx context.Context, env *cluster.Env, spec provider.NodeSpec) (*Helper, error) {
	if err := SweepBuilds(ctx, env); err != nil {
		return nil, err
	}
	labels, release, err := clusterlock.HoldBuild(ctx, env)
	if err != nil {
		return nil, err
	}
	spec.Name, spec.Labels = HelperPrefix+strings.ToLower(rand.Text()), labels
	spec.Command, spec.StopSignal, spec.NoNetwork = []string{"sleep", "infinity"}, "SIGKILL", true
	remove := sync.OnceValue(func() error {
		release()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
		defer cancel()
		return env.Provider.Remove(ctx, provider.Selector{clusterlock.BuildLabel: spec.Labels[clusterlock.BuildLabel]})
	})
	node, err := env.CreateNode(ctx, spec)
	if err != nil {
		return nil, errors.Join(err, remove()) // an interrupted call may still have created the container
	}
	return &Helper{node, remove}, nil
}
