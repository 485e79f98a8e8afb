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

	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/wait"
)

// A pod's address changes with each pod, and pods are not on one link. So nodes have their fixed
// addresses on a VXLAN overlay, whose ends find each other by the name of a headless Service.
// Certificates, etcd and the pod network never see the address of a pod.
const (
	// overlayPort is neither Flannel's, which may run in the node, nor the standard one, which
	// Calico drops when it comes from pods.
	overlayPort = 16445
	// overhead is what VXLAN adds to a packet.
	overhead = 50
	// forgetAfter is how many seconds the kernel remembers where a silent node was.
	forgetAfter = 30

	// Nodes look for peers often while they boot together, and seldom afterwards.
	bootTime, bootLook, laterLook = 20 * time.Second, 250 * time.Millisecond, 3 * time.Second
)

// joinOverlay makes the interface; a container that restarts in its pod finds it.
func (m *machine) joinOverlay() error {
	if len(m.Addrs) == 0 {
		return nil
	}
	route, err := hostnet.DefaultRoute("")
	if err != nil {
		return err
	}
	vxlan := &netlink.Vxlan{LinkAttrs: netlink.NewLinkAttrs(), VxlanId: m.VNI, Port: overlayPort, Learning: true, Age: forgetAfter}
	vxlan.Name, vxlan.MTU, vxlan.HardwareAddr = nodespec.OverlayLink, route.MTU-overhead, hardwareAddr(m.Addrs[0].Addr())
	if err := netlink.LinkAdd(vxlan); err != nil && !errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("the kernel of the host node must have VXLAN: %w", err)
	}
	for _, p := range m.Addrs {
		addr := &netlink.Addr{IPNet: &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}}
		if err := netlink.AddrReplace(vxlan, addr); err != nil {
			return fmt.Errorf("adding address %s: %w", p, err)
		}
	}
	return netlink.LinkSetUp(vxlan)
}

// hardwareAddr follows from the fixed address, so that the peers' ARP caches outlive a pod.
func hardwareAddr(fixed netip.Addr) net.HardwareAddr {
	all := fixed.As16()
	return append(net.HardwareAddr{0x0e, 0x6b}, all[12:]...)
}

// fullName is that of a Service of the pod's namespace, which is the first search domain. The
// node may get another search list.
func fullName(service, resolver string) string {
	for line := range strings.Lines(resolver) {
		if f := strings.Fields(line); service != "" && len(f) > 1 && f[0] == "search" {
			return service + "." + strings.TrimSuffix(f[1], ".") + "."
		}
	}
	return service
}

// followPeers has broadcasts reach all pods of a Service until ctx ends. The kernel learns from
// them where each node is.
func followPeers(ctx context.Context, service string) error {
	if service == "" {
		wait.For(ctx, math.MaxInt64) // for the lock of the disk alone
		return nil
	}
	for began, pause := time.Now(), bootLook; ; {
		asking, cancel := context.WithTimeout(ctx, time.Second)
		// Without the host cluster's DNS, nodes that hear each other go on as they are.
		named, _ := net.DefaultResolver.LookupNetIP(asking, "ip4", service)
		cancel()
		if err := setPeers(named); err != nil {
			fmt.Fprintln(os.Stderr, "following the other nodes:", err)
		}
		if time.Since(began) > bootTime {
			pause = laterLook
		}
		if !wait.For(ctx, pause) {
			return nil
		}
	}
}

// everybody is the hardware address whose entries say where broadcasts go.
var everybody = make(net.HardwareAddr, 6)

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
			LinkIndex: link.Index, Family: unix.AF_BRIDGE, Flags: netlink.NTF_SELF, State: netlink.NUD_PERMANENT, IP: addr.AsSlice(), HardwareAddr: everybody,
		}))
	}
	return errors.Join(append(errs, announce(link.Index))...)
}

// peerChanges are the pods that broadcasts must go to from now on (true) and no longer (false).
// Pods that were heard count like named ones, since DNS answers may be old.
func peerChanges(table []netlink.Neigh, named, own []netip.Addr) map[netip.Addr]bool {
	changes, have, want := map[netip.Addr]bool{}, map[netip.Addr]bool{}, map[netip.Addr]bool{}
	for _, addr := range named {
		want[addr.Unmap()] = true
	}
	for _, entry := range table {
		addr, _ := netip.AddrFromSlice(entry.IP.To4())
		if bytes.Equal(entry.HardwareAddr, everybody) {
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

// announce broadcasts an empty frame, from which peers learn where this node is now.
func announce(link int) error {
	const experimental = 0xb588 // IEEE's type 0x88b5 for local use, in network byte order
	socket, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(socket) }()
	to := &unix.SockaddrLinklayer{Protocol: experimental, Ifindex: link, Halen: 6, Addr: [8]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}}
	return unix.Sendto(socket, make([]byte, 46), 0, to)
}
