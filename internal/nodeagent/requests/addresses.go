package requests

import (
	"bytes"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"k8s.io/client-go/util/cert"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// This file finds a pod's IP addresses in its files.

// addressMove is one spelling of a pod's old address and of its new one.
type addressMove struct{ from, to string }

type addressMoves []addressMove

// movesOf pairs the addresses of a pod before and after its restart.
func movesOf(old, current []string) addressMoves {
	var moves addressMoves
	for i := range min(len(old), len(current)) {
		from, fromErr := netip.ParseAddr(old[i])
		to, toErr := netip.ParseAddr(current[i])
		if fromErr != nil || toErr != nil || from == to {
			continue
		}
		before, after := spellings(from), spellings(to)
		for j := range before {
			moves = append(moves, addressMove{before[j], after[j]})
		}
	}
	return moves
}

var addressSeparator = regexp.MustCompile(`[.:]`)

// spellings returns an address as it appears in settings, DNS names and identifiers.
func spellings(address netip.Addr) []string {
	parts := addressSeparator.Split(address.String(), -1)
	reversed := slices.Clone(parts)
	slices.Reverse(reversed)
	inHex := hex.EncodeToString(address.AsSlice())
	return []string{
		address.String(), strings.Join(parts, "-"), strings.Join(parts, "_"), strings.Join(reversed, "."),
		inHex, strings.ToUpper(inHex),
	}
}

func (m addressMoves) hasNewAddress(content []byte) bool {
	content = fmt.Append(slices.Clip(content), "\n", certifiedAddresses(content))
	return slices.ContainsFunc(m, func(move addressMove) bool { return indexOfAddress(content, move.to) >= 0 })
}

// certifiedAddresses returns the IP addresses in the certificates of a PEM file.
func certifiedAddresses(content []byte) []net.IP {
	certificates, _ := cert.ParseCertsPEM(content) // most files have none
	return xslices.FlatMap(certificates, func(c *x509.Certificate) []net.IP { return c.IPAddresses })
}

// apply returns content with the new addresses.
func (m addressMoves) apply(content []byte) []byte {
	for _, move := range m {
		var moved []byte
		for i := indexOfAddress(content, move.from); i >= 0; i = indexOfAddress(content, move.from) {
			moved = append(append(moved, content[:i]...), move.to...)
			content = content[i+len(move.from):]
		}
		content = append(moved, content...)
	}
	return content
}

// indexOfAddress does not find 10.0.0.1 in 10.0.0.12.
func indexOfAddress(content []byte, address string) int {
	isDigit := func(i int) bool { return i >= 0 && i < len(content) && '0' <= content[i] && content[i] <= '9' }
	for start := 0; ; start++ {
		i := bytes.Index(content[start:], []byte(address))
		if i < 0 {
			return -1
		}
		start += i
		if !isDigit(start-1) && !isDigit(start+len(address)) {
			return start
		}
	}
}
