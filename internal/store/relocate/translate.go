package relocate

import (
	"bytes"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// translate replaces old node names and IPs in a JSON document, as whole strings or before a slash
// ("NODE/volume", "IP/24"). A name that a node shares with another object is replaced only in
// fields that refer to nodes.
func (m *Move) translate(text []byte, shared sets.Set[string]) []byte {
	text = bytes.ReplaceAll(text, apiVariable(m.from), apiVariable(m.to))
	parts := bytes.Split(text, []byte(`"`))
	var field []byte // the most recent JSON key
	for i, part := range parts {
		if i > 0 && bytes.HasPrefix(part, []byte(":")) {
			field = parts[i-1]
		}
		end := bytes.IndexAny(part, `/\`) // in JSON nested in an annotation, strings end with \"
		if end < 0 {
			end = len(part)
		}
		if shared.Has(string(part[:end])) && !nodeField.Match(field) {
			continue
		}
		if now, ok := m.word(string(part[:end])); ok {
			parts[i] = append([]byte(now), part[end:]...)
		}
	}
	return bytes.Join(parts, []byte(`"`))
}

// nodeField matches the JSON keys whose values may be node names: nodeName, the hostname label,
// selector values, and volumeHandle ("NODE/volume" for the csi-local driver).
var nodeField = regexp.MustCompile(`(?i)node|hostname|^values|^volumeHandle`)

// apiVariable returns the JSON of a KUBERNETES_SERVICE_HOST variable set to the API server's
// hostname, as in Flannel's pods. The hostname is replaced only in this variable, because a name
// such as "shop-api" could mean something else in other fields.
func apiVariable(p Place) []byte {
	return []byte(`"name":"KUBERNETES_SERVICE_HOST","value":"` + p.APIHost + `"`)
}

// key replaces old node names and IPs in an etcd key.
func (m *Move) key(old string, shared sets.Set[string]) string {
	parts := strings.Split(old, "/")
	for i, part := range parts {
		if now, ok := m.word(part); ok && !shared.Has(part) {
			parts[i] = now
		}
	}
	return strings.Join(parts, "/")
}

func (m *Move) word(old string) (string, bool) {
	if replacement, ok := m.Heirs[old]; ok {
		return replacement.Name, true
	}
	addr, err := netip.ParseAddr(old)
	if err != nil {
		return "", false
	}
	now := m.address(addr)
	return now.String(), now != addr
}

// address maps an old node's IP to the IP of its replacement. Any other IP in an old node subnet
// moves to the same offset in the new subnet.
func (m *Move) address(old netip.Addr) netip.Addr {
	for _, n := range m.from.Nodes {
		if i, replacement := slices.Index(n.Addrs, old), m.Heirs[n.Name]; i >= 0 && i < len(replacement.Addrs) {
			return replacement.Addrs[i]
		}
	}
	for i, from := range m.from.Subnets {
		if !from.Contains(old) || i >= len(m.to.Subnets) || m.to.Subnets[i].Addr().Is4() != old.Is4() {
			continue
		}
		bits, was, is := old.AsSlice(), from.Masked().Addr().AsSlice(), m.to.Subnets[i].Masked().Addr().AsSlice()
		for j := range bits {
			bits[j] ^= was[j] ^ is[j]
		}
		if now, _ := netip.AddrFromSlice(bits); m.to.Subnets[i].Contains(now) {
			return now
		}
	}
	return old
}
