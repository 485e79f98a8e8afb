package loadbalancer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// Socket is haproxy's admin socket inside the load balancer container. It is in a world-writable
// directory because haproxy does not run as root.
const Socket = "/tmp/kluster-haproxy.sock"

const (
	// commandTimeout is the timeout for one haproxy command.
	commandTimeout = 5 * time.Second
	// retry is the delay before retrying a connection to haproxy or the deletion of a server. A
	// deletion fails while the server has open sessions.
	retry = 50 * time.Millisecond
)

// HAProxy updates the backends of a running haproxy one at a time, without affecting other
// sessions. It never reloads haproxy, because a reload leaves existing sessions in the old process.
// That process runs no health checks, so it would not close sessions to a failed backend.
type HAProxy struct {
	// Socket is the path of haproxy's admin socket.
	Socket string
}

// Prepare implements Live. It does nothing.
func (HAProxy) Prepare() error { return nil }

// Apply implements Live.
func (l HAProxy) Apply(ctx context.Context, config []byte, cut bool) error {
	wanted, err := haproxyBackends(config)
	if err != nil {
		return err
	}
	options, err := serverOptions(config)
	if err != nil {
		return err
	}
	now, err := l.servers(ctx)
	if err != nil {
		return err
	}
	for _, b := range now {
		switch {
		case slices.Contains(wanted, b):
			err = l.do(ctx, "set server %s state ready", b)
		case cut || slices.ContainsFunc(wanted, func(w Backend) bool { return w.Name == b.Name }): // server names must be unique
			err = l.remove(ctx, b)
		default:
			err = l.do(ctx, "set server %s state drain", b)
		}
		if err != nil {
			return err
		}
	}
	for _, b := range wanted {
		if slices.Contains(now, b) {
			continue
		}
		if err := l.add(ctx, b, options); err != nil {
			return err
		}
	}
	return nil
}

// Leave marks the given backends as down and all others as up. It disables haproxy's own health
// checks, because they could mark every backend as down.
func (l HAProxy) Leave(ctx context.Context, addrs []string) error {
	now, err := l.servers(ctx)
	if err != nil {
		return err
	}
	var up, down []string
	for _, b := range now {
		name := apiBackend + "/" + b.Name
		up = append(up, "disable health "+name)
		if slices.Contains(addrs, b.Addr.String()) {
			down = append(down, "set server "+name+" health down")
		} else {
			up = append(up, "set server "+name+" health up")
		}
	}
	return l.run(ctx, strings.Join(append(up, down...), ";"))
}

func (l HAProxy) add(ctx context.Context, b Backend, options string) error {
	response, err := l.send(ctx, fmt.Sprintf("add server %s/%s %s %s", apiBackend, b.Name, b.Addr, options))
	if err != nil {
		return err
	}
	if !strings.Contains(response, "registered") {
		return fmt.Errorf("load balancer: adding backend %s: %s", b.Name, strings.TrimSpace(response))
	}
	return errors.Join(l.do(ctx, "enable health %s", b), l.do(ctx, "enable server %s", b))
}

// remove closes a server's sessions and then deletes the server.
func (l HAProxy) remove(ctx context.Context, b Backend) error {
	if err := errors.Join(l.do(ctx, "set server %s state maint", b), l.do(ctx, "shutdown sessions server %s", b)); err != nil {
		return err
	}
	for {
		response, err := l.send(ctx, "del server "+apiBackend+"/"+b.Name)
		if err != nil {
			return err
		}
		if strings.Contains(response, "deleted") {
			return nil
		}
		if !wait.For(ctx, retry) {
			return fmt.Errorf("load balancer: deleting backend %s: %s", b.Name, strings.TrimSpace(response))
		}
	}
}

// do runs a haproxy command for one server. The server's name replaces the %s in the command.
func (l HAProxy) do(ctx context.Context, command string, b Backend) error {
	return l.run(ctx, fmt.Sprintf(command, apiBackend+"/"+b.Name))
}

// run sends a command that prints nothing on success. It treats any response as an error.
func (l HAProxy) run(ctx context.Context, command string) error {
	response, err := l.send(ctx, command)
	if response = strings.TrimSpace(response); err == nil && response != "" {
		err = fmt.Errorf("load balancer: %s: %s", command, response)
	}
	return err
}

// servers returns the backends of the running haproxy.
func (l HAProxy) servers(ctx context.Context) ([]Backend, error) {
	response, err := l.send(ctx, "show servers conn "+apiBackend)
	if err != nil {
		return nil, err
	}
	var found []Backend
	for line := range strings.SplitSeq(response, "\n") {
		// Each line has the form "apiservers/NAME 3/1 ADDRESS PORT ...".
		words := strings.Fields(line)
		if len(words) < 4 || !strings.HasPrefix(words[0], apiBackend+"/") {
			continue
		}
		addr, err := netip.ParseAddrPort(net.JoinHostPort(words[2], words[3]))
		if err != nil {
			return nil, fmt.Errorf("load balancer: parsing haproxy's server list: %w", err)
		}
		found = append(found, Backend{Name: strings.TrimPrefix(words[0], apiBackend+"/"), Addr: addr})
	}
	return found, nil
}

// send sends a command to haproxy and returns the response.
func (l HAProxy) send(ctx context.Context, command string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	conn, err := l.connect(ctx)
	if err != nil {
		return "", fmt.Errorf("load balancer: connecting to haproxy: %w", err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if _, err := io.WriteString(conn, command+"\n"); err != nil {
		return "", fmt.Errorf("load balancer: sending %q to haproxy: %w", command, err)
	}
	response, err := io.ReadAll(conn)
	if err != nil {
		return "", fmt.Errorf("load balancer: reading haproxy's response to %q: %w", command, err)
	}
	return string(response), nil
}

// connect connects to haproxy, retrying in case it is restarting.
func (l HAProxy) connect(ctx context.Context) (net.Conn, error) {
	for {
		conn, err := new(net.Dialer).DialContext(ctx, "unix", l.Socket)
		if err == nil || !wait.For(ctx, retry) {
			return conn, err
		}
	}
}
