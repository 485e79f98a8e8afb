package apiproxy

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// inOwnNetwork reruns the test in a child process with its own network namespace. It returns true
// in the child and false in the parent.
func inOwnNetwork(t *testing.T) bool {
	t.Helper()
	const mark = "KLUSTER_TEST_OWN_NETWORK"
	if os.Getenv(mark) != "" {
		lo, err := netlink.LinkByName("lo")
		if err = errors.Join(err, netlink.LinkSetUp(lo)); err != nil {
			t.Fatal(err)
		}
		return true
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	cmd.Env = append(os.Environ(), mark+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	out, err := cmd.CombinedOutput()
	switch {
	case errors.Is(err, unix.EPERM):
		t.Skip("network namespaces need root")
	case err != nil || strings.Contains(string(out), "--- SKIP"):
		t.Fatalf("%v: %s", err, out)
	}
	return false
}

// queued reports whether a packet is waiting in the NFQUEUE that Hold uses.
func queued(t *testing.T) bool {
	t.Helper()
	text, err := os.ReadFile("/proc/net/netfilter/nfnetlink_queue")
	if err != nil {
		t.Fatal(err)
	}
	f := strings.Fields(string(text)) // fields: queue number, listener, number of queued packets
	return len(f) > 2 && f[2] != "0"
}

func TestHold(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	for _, host := range []string{"127.0.0.1:0", "[::1]:0"} {
		l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", host)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		testHold(t, l.Addr().String())
	}
}

func testHold(t *testing.T, server string) {
	t.Helper()
	release, err := Hold(t.Context(), netip.MustParseAddrPort(server))
	if err != nil {
		t.Fatal(err)
	}
	dial := func(ctx context.Context, d *net.Dialer) error {
		conn, err := d.DialContext(ctx, "tcp", server)
		if err == nil {
			err = conn.Close()
		}
		return err
	}
	connected := make(chan error, 1)
	go func() { connected <- dial(t.Context(), &net.Dialer{}) }()
	for pace := wait.Every(time.Millisecond); !queued(t); {
		pace.For(t.Context())
	}
	if err := dial(t.Context(), Dialer(time.Minute)); err != nil {
		t.Errorf("%s: the proxy's own connection: %v", server, err)
	}
	select {
	case err := <-connected:
		t.Errorf("%s: not held: %v", server, err)
	default:
	}
	for range 2 { // the second call is a no-op
		if err := release(t.Context()); err != nil {
			t.Error(err)
		}
	}
	if err := <-connected; err != nil {
		t.Errorf("%s: after the release: %v", server, err)
	}
	if err := dial(t.Context(), &net.Dialer{}); err != nil {
		t.Errorf("%s: a later connection: %v", server, err)
	}
}
