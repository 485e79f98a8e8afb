package podnet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/nodeagent/nft"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// routeProtocol marks the routes that this package adds, so that it never removes other routes. The
// number is unassigned in iproute2's rt_protos.
const routeProtocol = 107

// LinuxHost implements Host by changing the node's routing table, nftables rules and files.
type LinuxHost struct {
	// NetworkFile is where the pod CIDRs and MTU are published.
	NetworkFile string
	MTU         int
}

// Publish writes the pod CIDRs to NetworkFile, unless it is already up to date.
func (h LinuxHost) Publish(ranges []netip.Prefix) error {
	text := encode.JSON(nodespec.PodRanges{Ranges: ranges, MTU: h.MTU})
	if now, err := os.ReadFile(h.NetworkFile); err == nil && string(now) == string(text) {
		return nil
	}
	return files.Write(h.NetworkFile, text, 0o644)
}

// Filter applies nftables rules.
func (LinuxHost) Filter(ctx context.Context, rules string) error { return nft.Apply(ctx, rules) }

// Route reconciles the kernel's routing table with the desired routes.
func (LinuxHost) Route(want []Route) error {
	have, err := netlink.RouteListFiltered(netlink.FAMILY_ALL,
		&netlink.Route{Protocol: routeProtocol, Table: unix.RT_TABLE_MAIN}, netlink.RT_FILTER_PROTOCOL|netlink.RT_FILTER_TABLE)
	if err != nil {
		return fmt.Errorf("listing routes: %w", err)
	}
	var present []Route
	for _, r := range have {
		present = append(present, fromNetlink(r))
	}
	remove, add := diff(present, want)
	var problems []error
	for _, i := range remove {
		if err := netlink.RouteDel(&have[i]); err != nil && !errors.Is(err, unix.ESRCH) {
			problems = append(problems, fmt.Errorf("removing route to %s: %w", present[i].Dst, err))
		}
	}
	for _, r := range add {
		if err := netlink.RouteReplace(toNetlink(r)); err != nil {
			problems = append(problems, fmt.Errorf("adding route to %s via %s: %w", r.Dst, r.Via, err))
		}
	}
	return errors.Join(problems...)
}

// diff compares the current routes with the desired routes. It returns the indexes of the current
// routes to remove, and the routes to add. A route whose gateway changed is replaced, not removed.
func diff(have, want []Route) (remove []int, add []Route) {
	wanted, kept := map[netip.Prefix]netip.Addr{}, map[Route]bool{}
	for _, r := range want {
		wanted[r.Dst] = r.Via
	}
	for i, r := range have {
		if _, ok := wanted[r.Dst]; !ok {
			remove = append(remove, i)
		}
		kept[r] = true
	}
	for _, r := range want {
		if !kept[r] {
			add = append(add, r)
		}
	}
	return remove, add
}

func toNetlink(r Route) *netlink.Route {
	return &netlink.Route{
		Dst: &net.IPNet{
			IP:   r.Dst.Addr().AsSlice(),
			Mask: net.CIDRMask(r.Dst.Bits(), r.Dst.Addr().BitLen()),
		},
		Gw:       r.Via.AsSlice(),
		Protocol: routeProtocol,
	}
}

func fromNetlink(r netlink.Route) Route {
	var out Route
	if r.Dst != nil {
		addr, _ := netip.AddrFromSlice(r.Dst.IP)
		bits, _ := r.Dst.Mask.Size()
		out.Dst = netip.PrefixFrom(addr.Unmap(), bits)
	}
	via, _ := netip.AddrFromSlice(r.Gw)
	out.Via = via.Unmap()
	return out
}
