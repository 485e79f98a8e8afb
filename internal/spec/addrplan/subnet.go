// Package addrplan chooses the subnets of clusters, and divides them among nodes and Services.
//
// # Shared networks
//
// Docker assigns addresses from the lower end of the subnet. Each cluster gets a range in the third quarter
// for its nodes and LoadBalancer Services, and the last quarter is left to the user.
//
// Docker rejects static addresses on a network whose subnet it chose itself, as with "docker network create
// kind". On such a network, each node has two addresses: the one from Docker, which "docker inspect" shows,
// and a static one, which Kubernetes uses. The API server certificate covers the static address and the node
// name, but not the address from Docker.
package addrplan

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// SubnetPool is the fallback pool for node networks. It is used when the container engine's pools
// are unset or exhausted. Docker allocates this part of 172.16.0.0/12 last.
var SubnetPool = netip.MustParsePrefix("172.28.0.0/14")

// subnetBits is the default prefix length of a node network.
const subnetBits = 24

// Candidates yields the /24 subnets that do not overlap any prefix in taken. It searches pools
// first, and then SubnetPool.
func Candidates(pools, taken []netip.Prefix) iter.Seq[netip.Prefix] {
	return freeIn(append(slices.Clone(pools), SubnetPool), subnetBits, taken)
}

// sparePools are the ranges to pick pod and Service subnets from if the default subnets are in use.
var sparePools = []netip.Prefix{netip.MustParsePrefix("10.248.0.0/13"), netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("100.64.0.0/10")}

// SpareSubnet returns a subnet of the given prefix length that overlaps no prefix in taken. It
// returns the zero value if no such subnet exists.
func SpareSubnet(bits int, taken []netip.Prefix) netip.Prefix {
	for p := range freeIn(sparePools, bits, taken) {
		return p
	}
	return netip.Prefix{}
}

// freeIn splits pools into IPv4 subnets of the given prefix length and yields them in order. It
// skips subnets that overlap a prefix in taken.
func freeIn(pools []netip.Prefix, bits int, taken []netip.Prefix) iter.Seq[netip.Prefix] {
	return func(yield func(netip.Prefix) bool) {
		for _, pool := range pools {
			if !pool.Addr().Is4() || pool.Bits() > bits {
				continue
			}
			for i := range uint32(1) << (bits - pool.Bits()) {
				if p := subnetAt(pool, bits, i); !OverlapsAny(p, taken) && !yield(p) {
					return
				}
			}
		}
	}
}

// subnetAt returns the i-th subnet with the given prefix length in an IPv4 pool.
func subnetAt(pool netip.Prefix, bits int, i uint32) netip.Prefix {
	first := binary.BigEndian.Uint32(pool.Masked().Addr().AsSlice())
	return netip.PrefixFrom(netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, first+i<<(32-bits)))), bits)
}

// OverlapsAny reports whether p overlaps any prefix in others.
func OverlapsAny(p netip.Prefix, others []netip.Prefix) bool {
	return slices.ContainsFunc(others, p.Overlaps)
}

// Subnet6 returns the IPv6 /64 of a cluster's network: a unique local prefix (RFC 4193) whose 40
// random bits are derived from the creation ID.
func Subnet6(creation string) netip.Prefix {
	sum := sha256.Sum256([]byte(creation))
	a := [16]byte{0xfd}
	copy(a[1:6], sum[:5])
	return netip.PrefixFrom(netip.AddrFrom16(a), 64)
}

// dynamicBits is the prefix length of the IPv6 range that the container engine allocates from. The
// range must be small and near the start of the network, or Docker's signed 64-bit offsets overflow
// ("invalid bit range" in Docker 20.10).
const dynamicBits = 96

// DynamicRange returns the part of a subnet from which the container engine assigns addresses. This
// is the last quarter, or the second /96 of a large IPv6 subnet. Static addresses are below this
// range, so the engine never assigns them to another container.
func DynamicRange(p netip.Prefix) netip.Prefix {
	bits, set := p.Bits()+2, 2
	if p.Addr().Is6() && bits < dynamicBits {
		bits, set = dynamicBits, 1
	}
	a := p.Masked().Addr().AsSlice()
	for bit := bits - set; bit < bits; bit++ {
		a[bit/8] |= 0x80 >> (bit % 8)
	}
	addr, _ := netip.AddrFromSlice(a)
	return netip.PrefixFrom(addr, bits)
}

// maxBalancerBits limits the range for LoadBalancer Services to 256 addresses.
const maxBalancerBits = 8

// BalancerRange returns the part of a subnet that is reserved for LoadBalancer Services. The range
// ends just below DynamicRange and is equally large, but has at most 256 addresses. In a small
// subnet it may overlap node addresses, which BalancerAddrs excludes.
func BalancerRange(p netip.Prefix) netip.Prefix {
	dynamic := DynamicRange(p)
	bits := max(dynamic.Bits(), p.Addr().BitLen()-maxBalancerBits)
	return netip.PrefixFrom(dynamic.Addr().Prev(), bits).Masked()
}

// VirtualAddr returns the address reserved for the API's virtual IP: the last address of
// BalancerRange.
func VirtualAddr(p netip.Prefix) netip.Addr { return DynamicRange(p).Addr().Prev() }

// BalancerAddrs returns the address ranges available to LoadBalancer Services. The ranges exclude
// the nodes' addresses and the virtual IP. Subnets with no addresses left are omitted.
func BalancerAddrs(subnets []netip.Prefix, nodes int, virtual netip.Addr) []nodespec.AddrRange {
	var ranges []nodespec.AddrRange
	for _, p := range subnets {
		r := nodespec.AddrRange{First: BalancerRange(p).Addr(), Last: DynamicRange(p).Addr().Prev()}
		if r.Last == virtual {
			r.Last = r.Last.Prev()
		}
		if free := NodeAddr(p, nodes); r.First.Less(free) {
			r.First = free
		}
		if !r.Last.Less(r.First) {
			ranges = append(ranges, r)
		}
	}
	return ranges
}

// NodeAddr returns the static address of the i-th node, counting from 0. The gateway has .1, so
// nodes start at .2.
func NodeAddr(p netip.Prefix, i int) netip.Addr {
	a := p.Masked().Addr()
	for range i + 2 {
		a = a.Next()
	}
	return a
}

// HostPrefixes returns the host's own networks and name server addresses. A new network must not
// overlap them. Routes are ignored, because a VPN often routes whole private ranges or all traffic.
// Overlapping such a route is harmless, since the new network's route is more specific.
func HostPrefixes() ([]netip.Prefix, error) {
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("reading the host's addresses: %w", err)
	}
	var out []netip.Prefix
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil && !p.Addr().IsLoopback() {
			out = append(out, p.Masked())
		}
	}
	resolver, err := os.ReadFile("/etc/resolv.conf")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("reading the host's name servers: %w", err)
	}
	return append(out, nameServers(string(resolver))...), nil
}

// nameServers returns the name server addresses in a resolv.conf file.
func nameServers(text string) []netip.Prefix {
	var out []netip.Prefix
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) > 1 && f[0] == "nameserver" {
			if addr, err := netip.ParseAddr(f[1]); err == nil {
				out = append(out, netip.PrefixFrom(addr.WithZone(""), addr.BitLen()))
			}
		}
	}
	return out
}

// Joined returns prefixes as a comma-separated list.
func Joined(prefixes []netip.Prefix) string {
	return strings.Join(xslices.Map(prefixes, netip.Prefix.String), ", ")
}

// FreeSubnets returns up to ten candidate subnets for a new cluster. They avoid the host's networks
// and the prefixes in taken. pools holds the container engine's address pools.
func FreeSubnets(pools, taken []netip.Prefix) ([]netip.Prefix, error) {
	host, err := HostPrefixes()
	if err != nil {
		return nil, err
	}
	var free []netip.Prefix
	for p := range Candidates(pools, append(host, taken...)) {
		if free = append(free, p); len(free) == 10 {
			break
		}
	}
	return free, nil
}
