package hostnet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// stateListen is TCP_LISTEN as it appears in /proc/net/tcp.
const stateListen = "0A"

// Ports holds the UDP and TCP ports that a server listens on. A port is 0 if there is no listener.
type Ports struct{ UDP, TCP uint16 }

// PortsOn returns the first UDP and TCP ports bound on an IPv4 address. It reads <root>/proc/net.
func PortsOn(root string, addr netip.Addr) (Ports, error) {
	udp, err := portOn(root, "/proc/net/udp", addr, "")
	if err != nil {
		return Ports{}, err
	}
	tcp, err := portOn(root, "/proc/net/tcp", addr, stateListen)
	return Ports{UDP: udp, TCP: tcp}, err
}

func portOn(root, path string, addr netip.Addr, state string) (uint16, error) {
	rows, err := table(root, path)
	if errors.Is(err, os.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	for _, f := range rows {
		// The columns are: sl local_address rem_address st.
		if len(f) < 4 || state != "" && f[3] != state {
			continue
		}
		host, port, ok := strings.Cut(f[1], ":")
		if !ok {
			continue
		}
		if local, err := hexAddr(host); err != nil || local != addr {
			continue
		}
		n, err := strconv.ParseUint(port, 16, 16)
		return uint16(n), err
	}
	return 0, nil
}

// table reads a file of whitespace-separated columns.
func table(root, path string) ([][]string, error) {
	data, err := os.ReadFile(filepath.Join("/", root, path))
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", path, err)
	}
	var rows [][]string
	for line := range strings.Lines(string(data)) {
		rows = append(rows, strings.Fields(line))
	}
	return rows, nil
}

// hexAddr parses an IPv4 address in the kernel's format: hexadecimal, in host byte order.
func hexAddr(s string) (netip.Addr, error) {
	n, err := strconv.ParseUint(s, 16, 32)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("reading address %q: %w", s, err)
	}
	var raw [4]byte
	binary.NativeEndian.PutUint32(raw[:], uint32(n))
	return netip.AddrFrom4(raw), nil
}
