package docker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os/exec"

	"github.com/docker/cli/cli/connhelper/commandconn"
	"github.com/docker/cli/cli/connhelper/ssh"

	"github.com/kluster-project/kluster/provider"
)

// sshTunnel runs the user's ssh for each connection, as Docker's client does. It therefore obeys their
// SSH configuration, and survives a change of the network.
type sshTunnel struct{ host *ssh.Spec }

// tunnel returns nil unless the endpoint is an SSH host.
func (e endpoint) tunnel() provider.Tunnel {
	host, err := ssh.ParseURL(e.host)
	if err != nil {
		return nil
	}
	return sshTunnel{host}
}

func (t sshTunnel) args(to netip.AddrPort) []string {
	return append([]string{"-o", "ConnectTimeout=30", "-W", to.String()}, t.host.Args()...)
}

// Dial implements provider.Tunnel.
func (t sshTunnel) Dial(ctx context.Context, to netip.AddrPort) (io.ReadWriter, error) {
	conn, err := commandconn.New(ctx, "ssh", t.args(to)...)
	if err != nil {
		return nil, fmt.Errorf("running ssh: %w", err)
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	return conn, nil
}

// prohibited is how ssh names the protocol's reason SSH_OPEN_ADMINISTRATIVELY_PROHIBITED.
const prohibited = "administratively prohibited"

// Check implements provider.Tunnel.
func (t sshTunnel) Check(ctx context.Context, to netip.AddrPort) error {
	said, _ := exec.CommandContext(ctx, "ssh", t.args(to)...).CombinedOutput() // it also fails if nothing listens
	if bytes.Contains(said, []byte(prohibited)) {
		return errors.New("the SSH server does not allow port forwarding")
	}
	return nil
}
