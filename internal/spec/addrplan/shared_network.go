package addrplan

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"
	"net/netip"
	"slices"
)

// sharedPools are the fallback address pools for a shared network. They match the default pools of
// container engines.
var sharedPools = []netip.Prefix{
	netip.MustParsePrefix("172.18.0.0/15"), netip.MustParsePrefix("172.20.0.0/14"),
	netip.MustParsePrefix("172.24.0.0/13"), netip.MustParsePrefix("192.168.0.0/16"),
}

// SharedCandidates yields free subnets for a network that several clusters share. It yields /16
// subnets first, because users' scripts often take load balancer addresses from the end of a /16.
func SharedCandidates(pools, taken []netip.Prefix) iter.Seq[netip.Prefix] {
	pools = append(slices.Clone(pools), sharedPools...)
	return func(yield func(netip.Prefix) bool) {
		for _, bits := range []int{16, 20, 24} {
			for p := range freeIn(pools, bits, taken) {
				if !yield(p) {
					return
				}
			}
		}
	}
}

// SharedDynamic returns the part of a shared network from which the container engine assigns
// addresses. This is the first half, or the first /96 of a large IPv6 network (see dynamicBits).
func SharedDynamic(p netip.Prefix) netip.Prefix {
	bits := p.Bits() + 1
	if p.Addr().Is6() {
		bits = max(bits, dynamicBits)
	}
	return netip.PrefixFrom(p.Masked().Addr(), bits)
}

// smallestPart is the prefix length of the smallest range that fits a few nodes and Services.
const smallestPart = 28

// Parts yields candidate address ranges for one cluster in a shared network. The seed decides their
// order. IPv4 ranges come from the network's third quarter, because the container engine assigns
// the lowest addresses and users often pick the highest for load balancers.
func Parts(p netip.Prefix, seed string) iter.Seq[netip.Prefix] {
	if p.Addr().Is6() {
		return parts6(p, seed)
	}
	bits := max(subnetBits, p.Bits()+3)
	return func(yield func(netip.Prefix) bool) {
		if bits > smallestPart {
			return
		}
		quarter := uint32(1) << (bits - p.Bits() - 2)
		sum := sha256.Sum256([]byte(seed))
		start := binary.BigEndian.Uint32(sum[:])
		for i := range quarter {
			if !yield(subnetAt(p, bits, 2*quarter+(start+i)%quarter)) {
				return
			}
		}
	}
}

// partBits6 is the prefix length of a cluster's range in an IPv6 network.
const partBits6 = 112

// parts6 yields one address range for a cluster in a shared IPv6 network of size /64 or larger. One
// candidate is enough, because two clusters are very unlikely to pick the same range.
func parts6(p netip.Prefix, seed string) iter.Seq[netip.Prefix] {
	return func(yield func(netip.Prefix) bool) {
		if p.Bits() > 64 {
			return
		}
		a, sum := p.Masked().Addr().As16(), sha256.Sum256([]byte(seed))
		copy(a[8:14], sum[:])
		a[8] |= 0x80 // stay above the addresses that container engines allocate
		yield(netip.PrefixFrom(netip.AddrFrom16(a), partBits6))
	}
}
