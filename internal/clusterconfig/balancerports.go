package clusterconfig

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/kube/loadbalancer"
)

const balancerPortsField = "networking.loadBalancerPorts"

// maxBalancerPorts limits the ports forwarded to Services, because the load balancer health-checks
// each one continuously.
const maxBalancerPorts = 32

// balancerFilter is k3d's node filter for the load balancer, as in "8080:80@loadbalancer".
const balancerFilter = "loadbalancer"

// balancerPorts validates and returns the host ports that forward to LoadBalancer Services.
func balancerPorts(w *wish, balancer string, p *problems) []PortMapping {
	specs := w.Networking.LoadBalancerPorts
	if len(specs) > maxBalancerPorts {
		p.add(item(balancerPortsField, 0), "", "too many ports: got %d, the limit is %d", len(specs), maxBalancerPorts)
	}
	if len(specs) > 0 && balancer == "none" {
		p.add(item(balancerPortsField, 0), "remove the ports or enable the load balancer", "cannot forward ports to Services when networking.loadBalancer is none")
	}
	if kind := loadbalancer.Get(w.Networking.APIBalancer); len(specs) > 0 && !kind.Services {
		p.add(item(balancerPortsField, 0), "add them afterwards with kluster port add", "cannot publish Service ports during cluster creation when networking.apiBalancer is %s", kind.Name)
	}
	out := ports(w, specs, balancerPortsField, p)
	for i, m := range out {
		if m.Protocol == "UDP" || m.Protocol == "SCTP" {
			p.add(item(balancerPortsField, i), "", "only TCP can be forwarded, not %s", m.Protocol)
		}
	}
	return out
}

// portsFromFlags appends ports from the command line to those from the file. field returns the name
// under which a flag's problems are reported.
func (w *wish) portsFromFlags(flags []string, field func(flag string) string, p *problems) {
	added := slices.Clone(w.Networking.LoadBalancerPorts)
	for _, flag := range flags {
		m, complaint := parsePort(flag)
		if complaint != "" {
			p.add(field(flag), "use 8080:80 to forward host port 8080 to port 80 of a LoadBalancer Service", "%q %s", shorten(flag), complaint)
			continue
		}
		p.given(item(balancerPortsField, len(added)), field(flag))
		added = append(added, m)
	}
	w.Networking.LoadBalancerPorts = added
}

// CheckPorts parses ports in --port syntax for an existing cluster. An omitted listen address stays
// empty, because its default depends on the cluster. The error is an *Invalid.
func CheckPorts(texts []string) ([]PortMapping, error) {
	p, c, w := &problems{}, Cluster{}, wish{}
	w.portsFromFlags(texts, func(text string) string { return "port " + text }, p)
	c.Networking.LoadBalancerPorts = balancerPorts(&w, "", p)
	checkHostPorts(&w, &c, p)
	for i, m := range w.Networking.LoadBalancerPorts {
		c.Networking.LoadBalancerPorts[i].ListenAddress = m.ListenAddress
	}
	return c.Networking.LoadBalancerPorts, p.err()
}

// parsePort parses "[ADDRESS:]HOSTPORT:PORT[/tcp][@loadbalancer]". complaint is empty if the text
// is valid.
func parsePort(text string) (m v1alpha1.PortMapping, complaint string) {
	text, filter, filtered := strings.Cut(text, "@")
	if filtered && filter != balancerFilter {
		return m, "has an unsupported target: only @loadbalancer is allowed; publish node ports with extraPortMappings in a configuration file"
	}
	text, m.Protocol, _ = strings.Cut(text, "/")
	rest, port := cutLast(text)
	addr, host := cutLast(rest)
	var err error
	if m.ContainerPort, err = strconv.Atoi(port); err != nil || m.ContainerPort < 1 || m.ContainerPort > 65535 {
		return m, "must end with a Service port from 1 to 65535"
	}
	if m.HostPort, err = strconv.Atoi(host); err != nil || m.HostPort < 0 || m.HostPort > 65535 {
		return m, "must include a host port from 1 to 65535, or 0 for a free port"
	}
	if addr == "" {
		return m, ""
	}
	at, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(addr, "["), "]"))
	if err != nil {
		return m, "has an invalid listen address: must be an IP address"
	}
	m.ListenAddress = at.String()
	return m, ""
}

// cutLast splits s at the last colon. Without a colon, before is "".
func cutLast(s string) (before, after string) {
	if i := strings.LastIndex(s, ":"); i >= 0 {
		return s[:i], s[i+1:]
	}
	return "", s
}
