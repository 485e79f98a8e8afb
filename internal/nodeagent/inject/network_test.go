package inject

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// These tests connect a node to one peer. The test's thread runs in the node's network namespace.
const (
	nearAddr = "10.99.7.1"
	farAddr  = "10.99.7.2"
)

// betweenTwo creates a node and a connected peer. It returns the node and the peer's network
// namespace.
func betweenTwo(t *testing.T) (m *Machine, far netns.NsHandle) {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("network namespaces need root")
	}
	for _, program := range []string{"nft", "tc", "iptables-restore"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}
	runtime.LockOSThread() // never unlocked: the thread ends with the test
	far, err := netns.New()
	if err != nil {
		t.Skip("no network namespaces: ", err)
	}
	near, err := netns.New()
	must(t, err)
	t.Cleanup(func() { near.Close(); far.Close() })
	must(t, netlink.LinkAdd(&netlink.Veth{LinkAttrs: netlink.LinkAttrs{Name: "eth0"}, PeerName: "eth0", PeerNamespace: netlink.NsFd(far)}))
	for _, side := range []struct {
		ns   netns.NsHandle
		addr string
	}{{near, nearAddr}, {far, farAddr}} {
		h, err := netlink.NewHandleAt(side.ns)
		must(t, err)
		defer h.Close()
		for _, name := range []string{"eth0", "lo"} {
			link, err := h.LinkByName(name)
			must(t, err)
			must(t, h.LinkSetUp(link))
			if name == "eth0" {
				addr, err := netlink.ParseAddr(side.addr + "/24")
				must(t, err)
				must(t, h.AddrAdd(link, addr))
			}
		}
	}
	return &Machine{Output: commandOutput, Ready: func() {}, Log: slog.New(slog.DiscardHandler)}, far
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func commandOutput(ctx context.Context, stdin, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, out)
	}
	return string(out), err
}

// networkOrder returns a request for a fault between the node and its peer.
func networkOrder(t *testing.T, kind faultspec.Kind, params map[string]string) faultspec.Order {
	t.Helper()
	spec, err := (&faultspec.Spec{Kind: kind, Nodes: []string{"near"}, Params: params}).Complete()
	must(t, err)
	o := faultspec.Order{Active: faultspec.Active{ID: "abcdef12", Kind: kind, Nodes: spec.Nodes, Params: spec.Params}, Node: "near"}
	in, out := spec.Params[faultspec.ParamDirection] != faultspec.Out, spec.Params[faultspec.ParamDirection] != faultspec.In
	o.Peers = []faultspec.Peer{{Name: "far", Addrs: []netip.Addr{netip.MustParseAddr(farAddr)}, In: in, Out: out}}
	return o
}

// kernelProbes use the optional kernel features that a fault needs. They share nothing with the
// fault's own rules, so that a mistake in those fails the test.
var kernelProbes = map[faultspec.Kind]string{
	faultspec.Latency:   "iptables -A OUTPUT -j NFQUEUE",
	faultspec.Loss:      "nft 'table netdev t { chain c { type filter hook egress device lo priority 0; numgen random mod 2 == 0 drop; }; }'",
	faultspec.Bandwidth: "tc qdisc add dev lo root htb",
}

func skipWithoutKernelSupport(t *testing.T, kind faultspec.Kind) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "unshare", "--net", "sh", "-c", kernelProbes[kind]).CombinedOutput()
	if err != nil {
		t.Skipf("the kernel has no support for %q: %v: %s", kernelProbes[kind], err, out)
	}
}

// holding injects a fault, calls f, undoes the fault, and checks that nothing is left behind.
func holding(t *testing.T, m *Machine, o faultspec.Order, f func()) {
	t.Helper()
	k, err := kindOf(o)
	must(t, err)
	skipWithoutKernelSupport(t, o.Kind)
	before := networkState(t)
	must(t, k.check(t.Context(), m, o))
	if now := networkState(t); now != before {
		t.Fatalf("a check has changed something:\n%s", now)
	}
	must(t, k.apply(t.Context(), m, o))
	ended := make(chan error, 1)
	if k.work != nil {
		ready := make(chan struct{})
		m.Ready = func() { close(ready) }
		ctx, cancel := context.WithCancel(t.Context())
		here, err := netns.Get()
		must(t, err)
		go func() {
			runtime.LockOSThread()
			if err := netns.Set(here); err != nil {
				ended <- err
				return
			}
			ended <- k.work(ctx, m, o)
		}()
		select {
		case <-ready:
		case err := <-ended:
			t.Fatal(err)
		}
		defer func() { cancel(); must(t, <-ended) }()
	}
	f()
	must(t, k.undo(t.Context(), m, o))
	must(t, k.undo(t.Context(), m, o)) // a second undo must succeed too
	if now := networkState(t); now != before {
		t.Errorf("something is left:\n%s", now)
	}
}

// networkState describes the links, rules and qdiscs that a network fault could leave behind.
func networkState(t *testing.T) string {
	t.Helper()
	var all strings.Builder
	links, err := netlink.LinkList()
	must(t, err)
	for _, l := range links {
		fmt.Fprintln(&all, l.Attrs().Name)
	}
	for _, words := range []string{"nft list tables", "iptables -t raw -S", "tc qdisc show"} {
		args := strings.Fields(words)
		out, err := commandOutput(t.Context(), "", args[0], args[1:]...)
		must(t, err)
		for line := range strings.Lines(out) {
			// Skip the empty tables that iptables itself creates on first use.
			if !strings.HasPrefix(line, "table ip") || strings.Contains(line, "kluster") {
				all.WriteString(line)
			}
		}
	}
	return all.String()
}

// echoes starts two servers on the peer. The UDP server echoes packets. The TCP server sends as
// fast as it can if the client's first byte is 'r', and otherwise receives as fast as it can.
func echoes(t *testing.T, far netns.NsHandle) {
	t.Helper()
	type servers struct {
		udp net.PacketConn
		tcp net.Listener
	}
	ready := make(chan servers)
	go func() {
		runtime.LockOSThread()
		var s servers
		err := netns.Set(far)
		if err == nil {
			s.udp, err = new(net.ListenConfig).ListenPacket(context.Background(), "udp4", farAddr+":7")
		}
		if err == nil {
			s.tcp, err = new(net.ListenConfig).Listen(context.Background(), "tcp4", farAddr+":7")
		}
		if err != nil {
			close(ready)
			return
		}
		ready <- s
	}()
	s, ok := <-ready
	if !ok {
		t.Fatal("the peer does not listen")
	}
	t.Cleanup(func() { s.udp.Close(); s.tcp.Close() })
	go func() {
		buf := make([]byte, 100)
		for {
			n, from, err := s.udp.ReadFrom(buf)
			if err != nil {
				return
			}
			_, _ = s.udp.WriteTo(buf[:n], from)
		}
	}()
	go func() {
		for {
			conn, err := s.tcp.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				first := make([]byte, 1)
				if _, err := io.ReadFull(conn, first); err != nil {
					return
				}
				if first[0] == 'r' {
					data := make([]byte, 1<<16)
					for err == nil {
						_, err = conn.Write(data)
					}
				}
				_, _ = io.Copy(io.Discard, conn)
			}()
		}
	}()
}

// pings sends n packets, one at a time, and returns the sorted round-trip times of the replies.
func pings(t *testing.T, n int, patience time.Duration) []time.Duration {
	t.Helper()
	conn, err := new(net.Dialer).DialContext(t.Context(), "udp4", farAddr+":7")
	must(t, err)
	defer conn.Close()
	var took []time.Duration
	buf := make([]byte, 100)
	for i := range n {
		began := time.Now()
		text := fmt.Sprint(i)
		_, err := conn.Write([]byte(text))
		must(t, err) // the sender must not see egress loss as an error
		must(t, conn.SetReadDeadline(began.Add(patience)))
		for {
			got, err := conn.Read(buf)
			if err != nil {
				break
			}
			if string(buf[:got]) == text {
				took = append(took, time.Since(began))
				break
			}
		}
	}
	slices.Sort(took)
	return took
}

func TestLatency(t *testing.T) {
	m, far := betweenTwo(t)
	echoes(t, far)
	o := networkOrder(t, faultspec.Latency, map[string]string{faultspec.ParamDelay: "50ms", faultspec.ParamJitter: "0s"})
	holding(t, m, o, func() {
		took := pings(t, 20, time.Second)
		if len(took) != 20 || took[0] < 50*time.Millisecond {
			t.Fatalf("round trips of %v", took)
		}
		t.Logf("round trips: %v to %v, median %v", took[0], took[19], took[10])
	})
	if took := pings(t, 3, time.Second); len(took) != 3 || took[0] > 40*time.Millisecond {
		t.Errorf("afterwards: %v", took)
	}
}

// Packets pass undelayed while the worker process is not running.
func TestLatencyWithoutItsProcess(t *testing.T) {
	m, far := betweenTwo(t)
	echoes(t, far)
	o := networkOrder(t, faultspec.Latency, nil)
	skipWithoutKernelSupport(t, o.Kind)
	must(t, applyLatency(t.Context(), m, o))
	if took := pings(t, 5, time.Second); len(took) != 5 {
		t.Errorf("%d of 5 came back", len(took))
	}
	must(t, undoLatency(t.Context(), m, o))
}

func TestLoss(t *testing.T) {
	for direction, want := range map[string]int{faultspec.Both: 100, faultspec.In: 200, faultspec.Out: 200} {
		t.Run(direction, func(t *testing.T) {
			m, far := betweenTwo(t)
			echoes(t, far)
			o := networkOrder(t, faultspec.Loss, map[string]string{faultspec.ParamPercent: "50", faultspec.ParamDirection: direction})
			holding(t, m, o, func() {
				got := len(pings(t, 400, 5*time.Millisecond))
				if got < want-60 || got > want+60 {
					t.Errorf("%d of 400 came back, want about %d", got, want)
				}
			})
			if got := len(pings(t, 5, time.Second)); got != 5 {
				t.Errorf("afterwards: %d of 5", got)
			}
		})
	}
}

func TestBandwidth(t *testing.T) {
	m, far := betweenTwo(t)
	echoes(t, far)
	o := networkOrder(t, faultspec.Bandwidth, map[string]string{faultspec.ParamRate: "10mbit"})
	holding(t, m, o, func() {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp4", farAddr+":7")
		must(t, err)
		defer conn.Close()
		_, err = conn.Write([]byte("r"))
		must(t, err)
		// Measure after the first second, because the kernel's rate limit allows a burst at the
		// start.
		read := func(d time.Duration) int64 {
			must(t, conn.SetReadDeadline(time.Now().Add(d)))
			n, _ := io.Copy(io.Discard, conn)
			return n
		}
		read(2 * time.Second)
		if rate := read(2*time.Second) * 8 / 2; rate > 12e6 || rate < 1e6 {
			t.Errorf("%d bit/s arrive", rate)
		} else {
			t.Logf("%d bit/s arrive", rate)
		}
	})
	holding(t, m, o, func() {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp4", farAddr+":7")
		must(t, err)
		defer conn.Close()
		data := make([]byte, 1<<16)
		began, sent := time.Now(), 0
		for time.Since(began) < 4*time.Second {
			must(t, conn.SetWriteDeadline(began.Add(4*time.Second)))
			n, err := conn.Write(data)
			if sent += n; err != nil {
				break
			}
		}
		// Do not count the data that is still in the send buffer, which holds a few MiB.
		if unsent, err := unsentBytes(conn); err == nil {
			sent -= unsent
		}
		if rate := int64(sent) * 8 / 4; rate > 13e6 || rate < 1e6 {
			t.Errorf("%d bit/s leave", rate)
		} else {
			t.Logf("%d bit/s leave", rate)
		}
	})
}

// unsentBytes returns the number of bytes on a connection that are unsent or unacknowledged.
func unsentBytes(conn net.Conn) (n int, err error) {
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		return 0, err
	}
	ctlErr := raw.Control(func(fd uintptr) { n, err = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) })
	if ctlErr != nil {
		err = ctlErr
	}
	return n, err
}

func TestWithQueue(t *testing.T) {
	text := "qdisc noqueue 0: dev lo root refcnt 2\nqdisc htb 1f: dev eth0 root refcnt 5 r2q 10\nqdisc bfifo 8001: dev eth0 parent 1f:1 limit 1b\nqdisc htb 1: dev eth1 root\n"
	if got := withQueue(text); !slices.Equal(got, []string{"eth0"}) {
		t.Errorf("got %v", got)
	}
}
