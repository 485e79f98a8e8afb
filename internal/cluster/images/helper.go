package images

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"sync"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/provider"
)

// HelperPrefix begins the name of a helper.
const HelperPrefix = "kluster-helper-"

// Helper is a throw-away machine without a network, by which a volume is reached.
type Helper struct {
	ID string
	// Remove removes it, also when the context has ended.
	Remove func() error
}

// NewHelper makes one of a node image and does not start it. It removes those of killed commands.
func (m *Manager) NewHelper(ctx context.Context, spec provider.NodeSpec) (*Helper, error) {
	if err := m.SweepBuilds(ctx); err != nil {
		return nil, err
	}
	labels, release, err := m.HoldBuild(ctx)
	if err != nil {
		return nil, err
	}
	spec.Name, spec.Labels = HelperPrefix+strings.ToLower(rand.Text()), labels
	spec.Command, spec.StopSignal, spec.NoNetwork = []string{"sleep", "infinity"}, "SIGKILL", true
	remove := sync.OnceValue(func() error {
		release()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTime)
		defer cancel()
		return m.Provider.Remove(ctx, provider.Selector{cluster.BuildLabel: spec.Labels[cluster.BuildLabel]})
	})
	node, err := m.Provider.CreateNode(ctx, spec)
	if err != nil {
		return nil, errors.Join(err, remove()) // a call that is interrupted may have made it all the same
	}
	return &Helper{node.ID, remove}, nil
}
