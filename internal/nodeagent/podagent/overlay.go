package podagent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Pod IPs change when a pod is recreated, and pods do not share an L2 network. Nodes therefore get
// static addresses on a VXLAN overlay, and discover their peers through a headless Service.
// Certificates, etcd and the pod network never see a pod IP.
const (
	// overlayPort is the overlay's UDP port. It differs from Flannel's port, since Flannel may run
	// in the node. It also differs from the standard VXLAN port, which Calico blocks for pod
	// traffic.
	overlayPort = 16445
	// overhead is the VXLAN encapsulation overhead in bytes.
	overhead = 50
	// forgetAfter is the aging time of learned FDB entries, in seconds.
	forgetAfter = 30

	// Nodes poll for peers frequently during boot, and less often afterwards.
	bootTime, bootPoll, steadyPoll = 20 * time.Second, 250 * time.Millisecond, 3 * time.Second
)

// joinOverlay creates the VXLAN interface, or reuses it after a container restart.
func (m *machine) joinOverlay() error {
	if len(m.Addrs) == 0 {
		return nil
	}
	route, err := hostnet.DefaultRoute()
	if err != nil {
		return err
	}
	vxlan := &netlink.Vxlan{LinkAttrs: netlink.NewLinkAttrs(), VxlanId: m.VNI, Port: overlayPort, Learning: true, Age: forgetAfter}
	vxlan.Name, vxlan.MTU, vxlan.HardwareAddr = nodespec.OverlayLink, route.MTU-overhead, hardwareAddr(m.Addrs[0].Addr())
	if err := netlink.LinkAdd(vxlan); err != nil && !errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("creating the VXLAN interface (the host node's kernel must support VXLAN): %w", err)
	}
	for _, p := range m.Addrs {
		addr := &netlink.Addr{IPNet: &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}}
		if err := netlink.AddrReplace(vxlan, addr); err != nil {
			return fmt.Errorf("adding address %s: %w", p, err)
		}
	}
	return netlink.LinkSetUp(vxlan)
}

// hardwareAddr derives the MAC from the static address, so that peers' ARP caches stay valid when
// the pod is recreated.
func hardwareAddr(fixed netip.Addr) net.HardwareAddr {
	all := fixed.As16()
	return append(net.HardwareAddr{0x0e, 0x6b}, all[12:]...)
}

// fullName returns the FQDN of a Service in the pod's namespace, using the first search domain. An
// FQDN is needed because the node's search list may change later.
func fullName(service, resolver string) string {
	for line := range strings.Lines(resolver) {
		if f := strings.Fields(line); service != "" && len(f) > 1 && f[0] == "search" {
			return service + "." + strings.TrimSuffix(f[1], ".") + "."
		}
	}
	return service
}

// followPeers keeps the VXLAN broadcast list in sync with a Service's pod IPs until ctx is done.
// Nodes learn each other's pod IPs from the broadcasts that they receive.
func followPeers(ctx context.Context, service string) error {
	if service == "" {
		wait.For(ctx, math.MaxInt64) // keep running: this process holds the lock on the node's volume
		return nil
	}
	for began, pause := time.Now(), bootPoll; ; {
		asking, cancel := context.WithTimeout(ctx, time.Second)
		// If the host cluster's DNS is down, connected nodes keep their current peers.
		named, _ := net.DefaultResolver.LookupNetIP(asking, "ip4", service)
		cancel()
		if err := setPeers(named); err != nil {
			fmt.Fprintln(os.Stderr, "updating overlay peers:", err)
		}
		if time.Since(began) > bootTime {
			pause = steadyPoll
		}
		if !wait.For(ctx, pause) {
			return nil
		}
	}
}

// floodMAC is the all-zeros MAC address. Its entries in the VXLAN forwarding database (FDB) list
// the destinations for broadcasts.
var floodMAC = make(net.HardwareAddr, 6)

func setPeers(named []netip.Addr) error {
	link, err := net.InterfaceByName(nodespec.OverlayLink)
	if err != nil {
		return err
	}
	table, err := netlink.NeighList(link.Index, unix.AF_BRIDGE)
	if err != nil {
		return err
	}
	own, err := hostnet.Addresses()
	if err != nil {
		return err
	}
	var errs []error
	for addr, add := range peerChanges(table, named, own) {
		change := netlink.NeighDel
		if add {
			change = netlink.NeighAppend
		}
		errs = append(errs, change(&netlink.Neigh{
			LinkIndex: link.Index, Family: unix.AF_BRIDGE, Flags: netlink.NTF_SELF, State: netlink.NUD_PERMANENT, IP: addr.AsSlice(), HardwareAddr: floodMAC,
		}))
	}
	return errors.Join(append(errs, announce(link.Index))...)
}

// peerChanges returns the pod IPs to add to (true) or remove from (false) the VXLAN broadcast list.
// Peers come from DNS, which may be stale, and from the FDB entries that the kernel has learned.
func peerChanges(table []netlink.Neigh, named, own []netip.Addr) map[netip.Addr]bool {
	changes, have, want := map[netip.Addr]bool{}, map[netip.Addr]bool{}, map[netip.Addr]bool{}
	for _, addr := range named {
		want[addr.Unmap()] = true
	}
	for _, entry := range table {
		addr, _ := netip.AddrFromSlice(entry.IP.To4())
		if bytes.Equal(entry.HardwareAddr, floodMAC) {
			have[addr] = true
		} else {
			want[addr] = true
		}
	}
	for addr := range have {
		if !want[addr] && len(named) > 0 {
			changes[addr] = false
		}
	}
	for addr := range want {
		if !have[addr] && addr.IsValid() && !slices.Contains(own, addr) {
			changes[addr] = true
		}
	}
	return changes
}

// announce broadcasts an empty frame so that peers learn this node's current pod IP.
func announce(link int) error {
	const experimental = 0xb588 // local experimental EtherType 0x88b5, in network byte order
	socket, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(socket) }()
	to := &unix.SockaddrLinklayer{Protocol: experimental, Ifindex: link, Halen: 6, Addr: [8]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}}
	return unix.Sendto(socket, make([]byte, 46), 0, to)
}
