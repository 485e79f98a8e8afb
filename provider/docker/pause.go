package docker

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/provider"
)

const (
	// noFreeze is runc's error message when it cannot freeze a v1 cgroup. Freezing can fail while
	// processes are forking. After 1000 attempts, runc thaws the cgroup and expects the caller to
	// retry.
	noFreeze = "unable to freeze"
	// freezeTimeout is how long to retry, and freezePause is the delay between attempts. One
	// attempt can take a second on a heavily loaded host.
	freezeTimeout = 20 * time.Second
	freezePause   = 100 * time.Millisecond
)

// PauseNode implements provider.Pauser.
func (p *Provider) PauseNode(ctx context.Context, id string) error {
	for deadline := time.Now().Add(freezeTimeout); ; {
		err := p.api.ContainerPause(ctx, id)
		if err == nil || p.isIn(ctx, id, provider.StatePaused) {
			return nil
		}
		again := strings.Contains(err.Error(), noFreeze) && time.Now().Before(deadline)
		if !again || !wait.For(ctx, freezePause) {
			return p.nodeError(ctx, id, "pausing", p.explainState(ctx, id, err))
		}
	}
}

// UnpauseNode implements provider.Pauser.
func (p *Provider) UnpauseNode(ctx context.Context, id string) error {
	err := p.api.ContainerUnpause(ctx, id)
	if err == nil || p.isIn(ctx, id, provider.StateRunning, provider.StateStopped, provider.StateCreated) {
		return nil
	}
	return p.nodeError(ctx, id, "unpausing", explain(err))
}

// isIn reports whether a node is in one of the given states. Callers use it to recognize "already
// paused" and similar errors, whose text varies between Docker versions.
func (p *Provider) isIn(ctx context.Context, id string, states ...provider.State) bool {
	n, err := p.node(ctx, id)
	return err == nil && slices.Contains(states, n.State)
}

// explainState converts a Docker error to a provider error. If the node is stopped or was never
// started, the result is ErrNotRunning.
func (p *Provider) explainState(ctx context.Context, id string, err error) error {
	if err != nil && p.isIn(ctx, id, provider.StateStopped, provider.StateCreated) {
		return &engineError{kind: provider.ErrNotRunning, message: explain(err).Error(), err: err}
	}
	return explain(err)
}
