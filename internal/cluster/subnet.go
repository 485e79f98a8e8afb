package cluster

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

	"github.com/kluster-project/kluster/internal/nodespec"
)

// SubnetPool is where the nodes' own networks come from when the engine names no pools, or
// theirs are used up: the upper quarter of 172.16.0.0/12, which Docker hands out last.
var SubnetPool = netip.MustParsePrefix("172.28.0.0/14")

// subnetBits is the size of a node network that nobody has chosen.
const subnetBits = 24

// Candidates yields the /24s of the engine's pools, and then of SubnetPool, that overlap
// none of taken, in order.
func Candidates(pools, taken []netip.Prefix) iter.Seq[netip.Prefix] {
	return freeIn(append(slices.Clone(pools), SubnetPool), subnetBits, taken)
}

// sparePools are for pods and Services whose usual subnets are taken.
var sparePools = []netip.Prefix{netip.MustParsePrefix("10.248.0.0/13"), netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("100.64.0.0/10")}

// SpareSubnet is one of a size that overlaps none of taken; the zero value if there is none.
func SpareSubnet(bits int, taken []netip.Prefix) netip.Prefix {
	for p := range freeIn(sparePools, bits, taken) {
		return p
	}
	return netip.Prefix{}
}

// freeIn yields the IPv4 subnets of a size in pools that overlap none of taken, in order.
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

// subnetAt is the i-th subnet of a size in an IPv4 pool.
func subnetAt(pool netip.Prefix, bits int, i uint32) netip.Prefix {
	first := binary.BigEndian.Uint32(pool.Masked().Addr().AsSlice())
	return netip.PrefixFrom(netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, first+i<<(32-bits)))), bits)
}

// OverlapsAny reports whether p has an address in common with one of others.
func OverlapsAny(p netip.Prefix, others []netip.Prefix) bool {
	for _, o := range others {
		if p.Overlaps(o) {
			return true
		}
	}
	return false
}

// Subnet6 is the /64 of a cluster's network: a unique local prefix (RFC 4193)
// whose 40 random bits come from the creation's random ID.
func Subnet6(creation string) netip.Prefix {
	sum := sha256.Sum256([]byte(creation))
	a := [16]byte{0xfd}
	copy(a[1:6], sum[:5])
	return netip.PrefixFrom(netip.AddrFrom16(a), 64)
}

// dynamicBits is the length of the range that an engine hands addresses out of
// in a large network. Docker's address management counts in 64 bits with a sign
// and refuses a range that is further in ("invalid bit range", Engine 20.10).
const dynamicBits = 96

// DynamicRange is the part of a subnet that the engine hands out: the last
// quarter, or of a large one its second /96. Fixed addresses come from below it,
// so that none is taken by a container that happens to start first.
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

// maxBalancerBits bounds how many addresses are for Services of type LoadBalancer.
const maxBalancerBits = 8

// BalancerRange is the part of a subnet that Services of type LoadBalancer get
// addresses from: as many as the engine hands out, but 256 at most, just below those.
// In a small subnet the last nodes may have some of them; see BalancerAddrs.
func BalancerRange(p netip.Prefix) netip.Prefix {
	dynamic := DynamicRange(p)
	bits := max(dynamic.Bits(), p.Addr().BitLen()-maxBalancerBits)
	return netip.PrefixFrom(dynamic.Addr().Prev(), bits).Masked()
}

// virtualAddr is the address of a subnet that moves between control planes, where a cluster has
// one: the last that Services would get.
func virtualAddr(p netip.Prefix) netip.Addr { return DynamicRange(p).Addr().Prev() }

// BalancerAddrs is what a network of so many nodes has for Services of type
// LoadBalancer, without the virtual address if there is one; subnets without any are left out.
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

// NodeAddr is the fixed address of the i-th node (from 0). The first host
// address is the gateway's; nodes begin at .2.
func NodeAddr(p netip.Prefix, i int) netip.Addr {
	a := p.Masked().Addr()
	for range i + 2 {
		a = a.Next()
	}
	return a
}

// HostPrefixes are what a new network must not hide: the networks that this machine is
// itself on, and its name servers. Routes do not count: a VPN's cover whole private ranges,
// or everything, and the smaller network goes first.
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

// nameServers are the addresses that a resolv.conf names.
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

// Joined lists prefixes with commas.
func Joined(prefixes []netip.Prefix) string {
	var all []string
	for _, p := range prefixes {
		all = append(all, p.String())
	}
	return strings.Join(all, ", ")
}

// FreeSubnets gives up to ten subnets that a new cluster could have beside those
// taken. pools are the engine's.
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
