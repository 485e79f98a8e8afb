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

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// ForwardVerb is the kluster subcommand that runs Env.Forward.
const ForwardVerb = "forward"

// Forward runs a port forward to the API server of a cluster whose nodes are pods. It listens on
// the local port named in the cluster's kubeconfig, until the cluster is deleted or ctx is done.
func (env *Env) Forward(ctx context.Context, name string) error {
	if env.HostCluster() == nil {
		return &InputError{Err: errors.New("forward requires --provider kubernetes; the container engine already publishes the API server port")}
	}
	machines, err := env.Existing(ctx, name)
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
	env.Reporter.Note("forwarding %s to the API server of cluster %q", at, name)
	return env.HostCluster().Forward(ctx, balancer.ID, listener)
}

// KeepForward starts the API server port forward for a cluster whose nodes are pods, unless it is
// already running. It may be missing after a reboot, or if the cluster was created on another host.
func (env *Env) KeepForward(ctx context.Context, machines []provider.Node, from provider.Access) error {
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
	go func() { ended <- env.runForward(context.WithoutCancel(ctx), name) }()
	return PollUntil(ctx, PollEvery/2, func(ctx context.Context) (bool, error) {
		// Our forwarder exits if another command's forwarder bound the port first. The port works
		// in that case, so check it even if our forwarder has exited.
		if over, up := len(ended) > 0, listens(ctx, at); up || !over {
			return up, nil
		}
		return false, failure.With(fmt.Errorf("forwarding %s to the API server: %w", at, cmp.Or(<-ended, net.ErrClosed)),
			failure.Hint("to see the cause, run: kluster %s %s --provider kubernetes", ForwardVerb, name))
	})
}

// runForward runs Forward in a detached process, or in this process if the kluster binary is not
// available.
func (env *Env) runForward(ctx context.Context, name string) error {
	if env.Binary == "" {
		return env.Forward(ctx, name)
	}
	return env.Background(ForwardVerb, name).Run()
}

// Background returns a command that runs kluster with the same provider as env. The command runs in
// a new session, so that signals from the terminal do not reach it.
func (env *Env) Background(args ...string) *exec.Cmd {
	cmd := exec.Command(env.Binary, args...) //nolint:noctx // it outlives this process
	cmd.Dir, cmd.Env = "/", append(os.Environ(), env.ProviderEnv()...)
	host.Detach(cmd)
	return cmd
}

// ProviderEnv returns the variables that make another kluster process use the same provider.
func (env *Env) ProviderEnv() []string {
	if h := env.HostCluster(); h != nil {
		return h.Env()
	}
	return env.Provider.Abilities().Env
}

func listens(ctx context.Context, at netip.AddrPort) bool {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", at.String())
	return err == nil && conn.Close() == nil
}
