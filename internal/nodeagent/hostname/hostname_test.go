package hostname

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"testing"
)

func TestAnswers(t *testing.T) {
	for engine, want := range map[string]string{"": "[192.0.2.1]", "192.0.2.254": "[192.0.2.254]", "127.0.0.1": "[192.0.2.1]"} {
		conn, err := new(net.ListenConfig).ListenPacket(t.Context(), "udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		server := Server{Fallback: netip.MustParseAddr("192.0.2.1"), Lookup: func(context.Context, string, string) ([]netip.Addr, error) {
			addr, err := netip.ParseAddr(engine)
			if err != nil {
				return nil, err
			}
			return []netip.Addr{addr}, nil
		}}
		go server.serve(t.Context(), conn, netip.AddrPort{})
		client := net.Resolver{PreferGo: true, StrictErrors: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "udp", conn.LocalAddr().String())
		}}
		got, err := client.LookupHost(t.Context(), "host.kluster.internal.")
		if fmt.Sprint(got) != want || err != nil {
			t.Errorf("the engine's address is %q: got %v, %v; want %s", engine, got, err, want)
		}
	}
}

func TestNameServers(t *testing.T) {
	got := nameServers("# nameserver 192.0.2.9\nsearch a.test\nnameserver 192.0.2.1\nnameserver\tfd00::1\nnameserver fe80::1%eth0")
	if fmt.Sprint(got) != "[192.0.2.1 fd00::1]" {
		t.Errorf("got %v", got)
	}
}
