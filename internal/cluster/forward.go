package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"

	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/host"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// ForwardVerb is the command of kluster that runs Manager.Forward.
const ForwardVerb = "forward"

// Forward leads the port that a cluster's kubeconfig names to its API in the host cluster, until
// the cluster is deleted or ctx ends.
func (m *Manager) Forward(ctx context.Context, name string) error {
	if m.HostCluster() == nil {
		return &InputError{Err: errors.New("the engine publishes the API itself; only clusters of --provider kubernetes need a forward")}
	}
	machines, err := m.Existing(ctx, name)
	if err != nil {
		return err
	}
	balancer, port, err := apiOf(machines)
	if err != nil {
		return err
	}
	at := netip.AddrPortFrom(port.HostAddr, uint16(port.HostPort)).String()
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", at)
	if err != nil {
		return cmp.Or(PortError("API server address "+at, err), err)
	}
	m.Reporter.Note("forwarding %s to the API of %q", at, name)
	return m.HostCluster().Forward(ctx, balancer.ID, listener)
}

// KeepForward starts a cluster's forward if it needs one and has none, as after a reboot or on a
// colleague's machine.
func (m *Manager) KeepForward(ctx context.Context, machines []provider.Node, from provider.Access) error {
	balancer, port, err := apiOf(machines)
	if err != nil || balancer.Service == "" || from.Inside {
		return err
	}
	at := netip.AddrPortFrom(reachable(port.HostAddr), uint16(port.HostPort))
	if listens(ctx, at) {
		return nil
	}
	name := balancer.Labels[nodespec.LabelCluster]
	ended := make(chan error, 1)
	go func() { ended <- m.runForward(context.WithoutCancel(ctx), name) }()
	return AskUntil(ctx, PollEvery/2, func(ctx context.Context) (bool, error) {
		// One that has ended may have lost the port to that of another command.
		if over, up := len(ended) > 0, listens(ctx, at); up || !over {
			return up, nil
		}
		return false, failure.With(fmt.Errorf("forwarding %s to the API: %w", at, cmp.Or(<-ended, net.ErrClosed)),
			failure.Hint("kluster %s %s --provider kubernetes says why", ForwardVerb, name))
	})
}

// runForward runs it in a process that outlives this one or, without the kluster program, here.
func (m *Manager) runForward(ctx context.Context, name string) error {
	if m.Program == "" {
		return m.Forward(ctx, name)
	}
	return m.Background(ForwardVerb, name).Run()
}

// Background is kluster once more, on the same provider, in a session of its own: no signal of this
// terminal reaches it.
func (m *Manager) Background(args ...string) *exec.Cmd {
	cmd := exec.Command(m.Program, args...) //nolint:noctx // it outlives this process
	cmd.Dir, cmd.Env = "/", append(os.Environ(), provider.Variable+"=")
	if h := m.HostCluster(); h != nil {
		cmd.Env = append(cmd.Env, h.Env()...)
	}
	host.Apart(cmd)
	return cmd
}

func listens(ctx context.Context, at netip.AddrPort) bool {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", at.String())
	return err == nil && conn.Close() == nil
}
