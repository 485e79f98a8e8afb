package clusterconfig

import (
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
)

const balancerPortsField = "networking.loadBalancerPorts"

// maxBalancerPorts limits the ports forwarded to Services, because the load balancer health-checks
// each one continuously.
const maxBalancerPorts = 32

// balancerFilter is k3d's node filter for the load balancer, as in "8080:80@loadbalancer".
const balancerFilter = "loadbalancer"

// balancerPorts validates and returns the host ports that forward to LoadBalancer Services.
func balancerPorts(w *rawConfig, balancer string, p *problems) []PortMapping {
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
	// These ports are specific to kluster, so they default to loopback even in a kind file, where
	// other ports default to all addresses.
	native := *w
	native.kind = false
	out := ports(&native, specs, balancerPortsField, p)
	for i, m := range out {
		if m.Protocol == "UDP" || m.Protocol == "SCTP" {
			p.add(item(balancerPortsField, i), "", "only TCP can be forwarded, not %s", m.Protocol)
		}
	}
	return out
}

// portsFromFlags appends the --port flags to the ports from the file.
func (w *rawConfig) portsFromFlags(flags []string, p *problems) {
	for _, text := range flags {
		if serviceInPort.MatchString(text) {
			p.add("--port", "create the Service first, then run: kluster port add "+text, "cannot forward to a specific Service during cluster creation")
			continue
		}
		w.addPort("--port", text, text, p)
	}
}

// addPort parses a port mapping and appends it to the load balancer's ports. The "written" argument
// is the user's original text, for error messages.
func (w *rawConfig) addPort(field, written, port string, p *problems) {
	m, complaint := parsePort(port)
	if complaint != "" {
		p.add(field, "use 8080:80 to forward host port 8080 to port 80 of a LoadBalancer Service", "%q %s", shorten(written), complaint)
		return
	}
	p.given(item(balancerPortsField, len(w.Networking.LoadBalancerPorts)), field)
	w.Networking.LoadBalancerPorts = append(slices.Clip(w.Networking.LoadBalancerPorts), m)
}

// ServicePort is a host port to add to a running cluster.
type ServicePort struct {
	PortMapping
	// Service is the Service to forward to. If its name is empty, the first LoadBalancer Service
	// that exposes the port is used.
	Service types.NamespacedName
}

// serviceInPort matches the Service in "8080:svc/web:80".
var serviceInPort = regexp.MustCompile(`(?:^|:)(?:svc|services?)/([^:]*)`)

// CheckPorts parses ports to add to an existing cluster. Each has the form
// "[ADDRESS:]HOSTPORT:[svc/[NAMESPACE/]NAME:]PORT". NAMESPACE defaults to the namespace argument.
// The default ADDRESS depends on the cluster, so it is not set here. Errors are of type *Invalid.
func CheckPorts(texts []string, namespace string) ([]ServicePort, error) {
	p, c, w := &problems{}, Cluster{}, rawConfig{}
	out := make([]ServicePort, len(texts))
	for i, text := range texts {
		field, port := "port "+text, text
		if m := serviceInPort.FindStringSubmatch(text); m != nil {
			out[i].Service = serviceName(m[1], namespace, field, p)
			port = strings.Replace(text, m[0], "", 1)
			if strings.HasSuffix(text, m[0]) {
				p.add(field, "add it, as in "+text+":80", "the Service port is missing")
				continue
			}
		}
		w.addPort(field, text, port, p)
	}
	c.Networking.LoadBalancerPorts = balancerPorts(&w, "", p)
	checkHostPorts(&w, &c, p)
	if err := p.err(); err != nil {
		return nil, err
	}
	for i, m := range c.Networking.LoadBalancerPorts {
		m.ListenAddress = w.Networking.LoadBalancerPorts[i].ListenAddress
		out[i].PortMapping = m
	}
	return out, nil
}

// serviceName parses a Service reference: NAME, NAMESPACE/NAME, or the DNS form NAME.NAMESPACE.
func serviceName(text, namespace, field string, p *problems) types.NamespacedName {
	s := types.NamespacedName{Namespace: namespace, Name: text}
	if namespace, name, ok := strings.Cut(text, "/"); ok {
		s.Namespace, s.Name = namespace, name
	} else if name, namespace, ok := strings.Cut(text, "."); ok {
		s.Namespace, s.Name = namespace, name
	}
	if len(validation.IsDNS1123Label(s.Namespace))+len(validation.IsDNS1123Label(s.Name)) > 0 {
		p.add(field, "use svc/NAME or svc/NAMESPACE/NAME", "%q is not a valid Service name", shorten(s.String()))
	}
	return s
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
	m.ContainerPort, err = strconv.Atoi(port)
	if err != nil || m.ContainerPort < 1 || m.ContainerPort > 65535 {
		return m, "must end with a Service port from 1 to 65535"
	}
	m.HostPort, err = strconv.Atoi(host)
	if err != nil || m.HostPort < 0 || m.HostPort > 65535 {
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
