package relocate

import (
	"bytes"
	"net/netip"
	"slices"
	"strings"
)

// translate replaces names of old nodes and addresses of their network, where one is a whole
// string of a JSON text, or begins one before a slash ("NODE/volume", "ADDRESS/24"). So
// selectors, affinities and custom resources follow, in templates and in their pods alike.
func (m *Move) translate(text []byte) []byte {
	text = bytes.ReplaceAll(text, apiVariable(m.from), apiVariable(m.to))
	parts := bytes.Split(text, []byte(`"`))
	for i, part := range parts {
		end := bytes.IndexAny(part, `/\`) // a backslash ends a string of JSON in an annotation
		if end < 0 {
			end = len(part)
		}
		if now, ok := m.word(string(part[:end])); ok {
			parts[i] = append([]byte(now), part[end:]...)
		}
	}
	return bytes.Join(parts, []byte(`"`))
}

// apiVariable is how pods such as Flannel's reach the API without a Service. The API's name is
// replaced only there: a cluster "shop" may well have a Deployment "shop-api".
func apiVariable(p Place) []byte {
	return []byte(`"name":"KUBERNETES_SERVICE_HOST","value":"` + p.APIHost + `"`)
}

// key renames an object as translate does.
func (m *Move) key(old string) string {
	parts := strings.Split(old, "/")
	for i, part := range parts {
		if now, ok := m.word(part); ok {
			parts[i] = now
		}
	}
	return strings.Join(parts, "/")
}

func (m *Move) word(old string) (string, bool) {
	if heir, ok := m.Heirs[old]; ok {
		return heir.Name, true
	}
	addr, err := netip.ParseAddr(old)
	if err != nil {
		return "", false
	}
	now := m.address(addr)
	return now.String(), now != addr
}

// address is the heir's for one of a node, else that at the same place of the new subnet.
func (m *Move) address(old netip.Addr) netip.Addr {
	for _, n := range m.from.Nodes {
		if i, heir := slices.Index(n.Addrs, old), m.Heirs[n.Name]; i >= 0 && i < len(heir.Addrs) {
			return heir.Addrs[i]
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
