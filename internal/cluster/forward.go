package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/relay"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// ForwardVerb is the kluster subcommand that runs Env.Forward.
const ForwardVerb = "forward"

// Forward runs a port forward to the API server of a cluster whose nodes are pods, or on an SSH host. It
// listens on the local port named in the cluster's kubeconfig, until the cluster is deleted or ctx is done.
func Forward(ctx context.Context, env *Env, name string) error {
	tunnel := env.Provider.Abilities().Tunnel
	if env.HostCluster() == nil && tunnel == nil {
		return &InputError{Err: errors.New(
			"forward requires --provider kubernetes or an ssh:// Docker host; the container engine already publishes the API server port")}
	}
	c, err := Open(ctx, env, name)
	if err != nil {
		return err
	}
	balancer, port, err := APIPort(c.Machines)
	if err != nil {
		return err
	}
	at := netip.AddrPortFrom(Reachable(port.HostAddr), uint16(port.HostPort))
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", at.String())
	if err != nil {
		if explained := PortError("API server address "+at.String(), err); explained != nil {
			return explained
		}
		return err
	}
	env.Reporter.Note("forwarding %s to the API server of cluster %q", at, name)
	if tunnel != nil {
		return relay.Serve(ctx, listener, tunneledAPI{env: env, cluster: name, at: at})
	}
	return env.HostCluster().Forward(ctx, balancer.ID, listener)
}

// tunneledAPI is a cluster's API on the loopback address of an SSH host.
type tunneledAPI struct {
	env     *Env
	cluster string
	at      netip.AddrPort
}

func (t tunneledAPI) Dial(ctx context.Context) (io.ReadWriter, error) {
	return t.env.Provider.Abilities().Tunnel.Dial(ctx, t.at)
}

// Exists asks for the port, not for a machine, because "kluster port add" replaces the load balancer.
func (t tunneledAPI) Exists(ctx context.Context) (bool, error) {
	machines, err := t.env.Select(ctx, provider.Selector{nodespec.LabelCluster: t.cluster})
	if err != nil {
		return false, err
	}
	_, port, err := APIPort(machines)
	isBeingReplaced := err != nil && len(machines) > 0
	return isBeingReplaced || port.HostPort == int(t.at.Port()), nil
}

// needsForward is false for a stopped machine on an SSH host. If that host is this one, the forward would
// take the machine's port.
func needsForward(balancer Node, port provider.Port, from provider.Access) bool {
	if balancer.Service != "" {
		return !from.Inside
	}
	return from.IsTunneled(port.HostAddr) && balancer.State != provider.StateStopped
}

// KeepForward starts the API server port forward for a cluster that needs one, unless it is
// already running. It may be missing after a reboot, or if the cluster was created on another host.
func KeepForward(ctx context.Context, env *Env, machines []Node, from provider.Access) error {
	balancer, port, err := APIPort(machines)
	if err != nil {
		return err
	}
	if !needsForward(balancer, port, from) {
		return nil
	}

	at := netip.AddrPortFrom(Reachable(port.HostAddr), uint16(port.HostPort))
	if listens(ctx, at) {
		return nil
	}
	name := balancer.Labels[nodespec.LabelCluster]
	ended := make(chan error, 1)
	go func() { ended <- runForward(context.WithoutCancel(ctx), env, name) }()
	return wait.Poll(ctx, wait.EveryExpensive(apicall.PollEvery/2), func(ctx context.Context) (bool, error) {
		// Our forwarder exits if another command's forwarder bound the port first. The port works
		// in that case, so check it even if our forwarder has exited.
		if over, up := len(ended) > 0, listens(ctx, at); up || !over {
			return up, nil
		}
		err := <-ended
		if err == nil {
			err = net.ErrClosed
		}
		return false, failure.With(fmt.Errorf("forwarding %s to the API server: %w", at, err),
			failure.Hint("to see the cause, run: %s", forwardCommand(env, name)))
	})
}

func forwardCommand(env *Env, name string) string {
	command := "kluster " + ForwardVerb + " " + name
	if env.HostCluster() != nil {
		command += " --provider kubernetes"
	}
	return command
}

// runForward runs Forward in a detached process, or in this process if the kluster binary is not
// available.
func runForward(ctx context.Context, env *Env, name string) error {
	if env.Binary == "" {
		return Forward(ctx, env, name)
	}
	return env.Background(ForwardVerb, name).Run()
}

func listens(ctx context.Context, at netip.AddrPort) bool {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", at.String())
	return err == nil && conn.Close() == nil
}
