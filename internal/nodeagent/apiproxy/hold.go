package apiproxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/nodeagent/delay"
)

const (
	// holdQueue is the NFQUEUE number for the connections that Hold delays.
	holdQueue = 27642
	// mark is the fwmark ("kl" in ASCII) that exempts the proxy's own connections from the delay.
	// kube-proxy's marks also use bit 14, but not on node-local connections, so they do not clash.
	mark = 0x6b6c
)

// Hold delays new local connections to this node's API server until release is called, each by at
// most delay.MaxDelay. It is for clients that bypass the proxy: the kubelet, controller manager and
// scheduler. Only SYN packets are queued, so established connections are unaffected.
func Hold(ctx context.Context, own netip.AddrPort) (release func(context.Context) error, err error) {
	holding, cancel := context.WithCancel(ctx)
	bound, failed := make(chan struct{}), make(chan error, 1)
	go func() {
		failed <- delay.Run(holding, delay.Config{Queue: holdQueue, Delay: delay.MaxDelay}, func() { close(bound) })
	}()
	select {
	case err = <-failed:
	case <-bound:
		err = holdRule(ctx, "-I", own)
	}
	if err != nil {
		cancel()
		return nil, err
	}
	var once sync.Once
	return func(ctx context.Context) (err error) {
		once.Do(func() {
			err = holdRule(ctx, "-D", own) // remove the rule first: packets entering a closing queue are lost
			cancel()
			err = errors.Join(err, <-failed)
		})
		return err
	}, nil
}

// holdRule adds or removes the iptables rule that queues SYN packets. Packets bypass the queue
// while it has no listener.
func holdRule(ctx context.Context, action string, own netip.AddrPort) error {
	name := "iptables"
	if own.Addr().Is6() {
		name = "ip6tables"
	}
	out, err := exec.CommandContext(ctx, name, "--wait", "-t", "raw", action, "OUTPUT",
		"-d", own.Addr().String(), "-p", "tcp", "--syn", "--dport", strconv.Itoa(int(own.Port())),
		"-m", "mark", "!", "--mark", strconv.Itoa(mark),
		"-j", "NFQUEUE", "--queue-num", strconv.Itoa(holdQueue), "--queue-bypass").CombinedOutput()
	if err != nil {
		return fmt.Errorf("running %s: %w: %s", name, err, strings.TrimSpace(string(out)))
	}
	return nil
}

// Dialer returns a dialer whose connections are never delayed by [Hold].
func Dialer(timeout time.Duration) *net.Dialer {
	return &net.Dialer{Timeout: timeout, Control: markSocket}
}

// markSocket sets the fwmark that stops Hold from delaying a connection. It ignores setsockopt
// errors: they occur in unprivileged processes, such as tests, where Hold is unavailable anyway.
func markSocket(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_MARK, mark)
	})
}
