package hostnet

import (
	"errors"
	"net/netip"
	"os"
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
