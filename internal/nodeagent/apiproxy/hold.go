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
	// holdQueue is the number of the kernel's packet queue that held connections wait in.
	holdQueue = 27642
	// mark is on the proxy's own connections, which are not held: the letters "kl". kube-proxy
	// marks with bits 14 and 15 of packets, which are not those of a socket that talks to the
	// node itself.
	mark = 0x6b6c
)

// Hold keeps back the node's own connections to the API server on it, which kubelet, controller
// manager and scheduler address directly, until release is called, but none for longer than
// delay.MaxDelay. Their first packets wait in the kernel, so that this process has no part in
// what they send afterwards.
func Hold(ctx context.Context, own netip.AddrPort) (release func(context.Context) error, err error) {
	holding, letGo := context.WithCancel(ctx)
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
		letGo()
		return nil, err
	}
	var once sync.Once
	return func(ctx context.Context) (err error) {
		once.Do(func() {
			err = holdRule(ctx, "-D", own) // first: what enters a queue that is closed is lost
			letGo()
			err = errors.Join(err, <-failed)
		})
		return err
	}, nil
}

// holdRule adds or removes the rule that hands over packets which begin a connection. They
// pass it while nobody listens to the queue.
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

// Dialer connects to API servers without being held.
func Dialer(timeout time.Duration) *net.Dialer {
	return &net.Dialer{Timeout: timeout, Control: markSocket}
}

// markSocket is a net.Dialer's Control. Without the capability to mark, as in
// tests, nothing is held either.
func markSocket(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_MARK, mark)
	})
}
