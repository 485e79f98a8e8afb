package hostnet

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"
)

func root(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestPortsOn(t *testing.T) {
	const head = "  sl  local_address rem_address   st tx_queue rx_queue\n"
	dir := root(t, map[string]string{
		"proc/net/udp": head + "  5: 0100007F:0035 00000000:0000 07 0:0\n  6: 0B00007F:A4EC 00000000:0000 07 0:0\n",
		"proc/net/tcp": head + "  0: 0B00007F:1234 0100007F:0035 01 0:0\n  1: 0B00007F:986F 00000000:0000 0A 0:0\n",
	})
	got, err := PortsOn(dir, netip.MustParseAddr("127.0.0.11"))
	if err != nil || got != (Ports{UDP: 42220, TCP: 39023}) {
		t.Errorf("got %+v, %v", got, err)
	}
	if got, err := PortsOn(dir, netip.MustParseAddr("127.0.0.12")); err != nil || got != (Ports{}) {
		t.Errorf("got %+v, %v for a server that is not there", got, err)
	}
}
