package clusterconfig

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/spec/naming"
)

var protocols = []string{"TCP", "UDP", "SCTP"}

func ports(w *rawConfig, specs []v1alpha1.PortMapping, field string, p *problems) []PortMapping {
	var out []PortMapping
	for i, m := range specs {
		at := item(field, i)
		if m.ContainerPort < 1 || m.ContainerPort > 65535 {
			p.add(at+".containerPort", "", "must be from 1 to 65535, not %d", m.ContainerPort)
		}
		protocol := cmp.Or(strings.ToUpper(m.Protocol), "TCP")
		if !slices.Contains(protocols, protocol) {
			p.add(at+".protocol", nearestOrAll(m.Protocol, protocols), "unknown protocol %q", shorten(m.Protocol))
		}
		out = append(out, PortMapping{
			ContainerPort: m.ContainerPort, Protocol: protocol,
			HostPort:      hostPort(w, m.HostPort, at+".hostPort", p),
			ListenAddress: listenAddress(w, m.ListenAddress, at+".listenAddress", p),
		})
	}
	return out
}

// hostPort validates a host port. 0 means any free port; kind configuration files may also use -1.
func hostPort(w *rawConfig, port int, field string, p *problems) int {
	if w.kind && port == -1 {
		return 0
	}
	if port < 0 || port > 65535 {
		p.add(field, "omit it to use a free port", "must be from 1 to 65535, not %d", port)
	}
	return port
}

// openKindPorts gives a kind file's ports kind's default, all addresses, where the user relies on it:
// under "kluster kind", and with a Docker host over TCP, whose loopback address nobody can reach.
func (w *rawConfig) openKindPorts(o Options) {
	var unset []*string
	for _, n := range w.Nodes {
		for i, m := range n.ExtraPortMappings {
			if m.ListenAddress == "" {
				unset = append(unset, &n.ExtraPortMappings[i].ListenAddress)
			}
		}
	}
	if !w.kind || len(unset) == 0 {
		return
	}
	if o.Naming != naming.Kind && (o.IsEngineOverTCP == nil || !o.IsEngineOverTCP()) {
		return
	}

	all := "0.0.0.0"
	if w.Networking.IPFamily == familyIPv6 {
		all = "::"
	}
	for _, address := range unset {
		*address = all
	}
}

// listenAddress validates a listen address. The default is the loopback address.
func listenAddress(w *rawConfig, written, field string, p *problems) string {
	if written == "" && w.Networking.IPFamily == familyIPv6 {
		return "::1"
	}
	if written == "" {
		return "127.0.0.1"
	}
	addr, err := netip.ParseAddr(written)
	if err != nil {
		p.add(field, "use an address such as 127.0.0.1", "%q is not an IP address", shorten(written))
		return ""
	}
	return addr.String()
}

// binding is a host port that the cluster listens on.
type binding struct {
	field    string
	addr     string
	port     int
	protocol string
}

func (b binding) clashes(o binding) bool {
	everywhere := func(addr string) bool { return addr == "0.0.0.0" || addr == "::" }
	return b.port == o.port && b.protocol == o.protocol &&
		(b.addr == o.addr || everywhere(b.addr) || everywhere(o.addr))
}

// checkHostPorts reports host ports that are requested more than once.
func checkHostPorts(w *rawConfig, c *Cluster, p *problems) {
	var taken []binding
	take := func(b binding) {
		if b.port == 0 {
			return
		}
		if i := slices.IndexFunc(taken, b.clashes); i >= 0 {
			p.add(b.field, "", "host port %d/%s is already used by %s", b.port, b.protocol, p.displayName(taken[i].field))
			return
		}
		taken = append(taken, b)
	}
	if c.Networking.APIServerAddress.IsValid() {
		take(binding{"networking.apiServerPort", c.Networking.APIServerAddress.String(), c.Networking.APIServerPort, "TCP"})
	}
	for i, m := range c.Networking.LoadBalancerPorts {
		take(binding{item(balancerPortsField, i), m.ListenAddress, m.HostPort, m.Protocol})
	}
	var quiet problems // discarded, because resolveNode has already reported these problems
	for i, spec := range w.Nodes {
		field := item("nodes", i) + ".extraPortMappings"
		for j, m := range ports(w, spec.ExtraPortMappings, field, &quiet) {
			take(binding{item(field, j) + ".hostPort", m.ListenAddress, m.HostPort, m.Protocol})
			if spec.Count != nil && *spec.Count > 1 && m.HostPort != 0 {
				p.add(item(field, j)+".hostPort", "omit hostPort, or list the nodes separately", "%d nodes cannot share host port %d", *spec.Count, m.HostPort)
			}
		}
	}
}
