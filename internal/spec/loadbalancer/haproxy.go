package loadbalancer

import (
	"bytes"
	"cmp"
	_ "embed"
	"fmt"
	"net/netip"
	"text/template"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// CAFile is the path of the cluster CA certificate, which health checks use to verify backends.
const CAFile = "/etc/haproxy/cluster-ca.crt"

// Config describes a load balancer's ports and backends.
type Config struct {
	// Port is the API port, which is bound on all addresses. If Port is 0, the load balancer forwards
	// only Services.
	Port int
	// IPv6 makes the load balancer listen on IPv6 as well, which requires kernel support.
	IPv6 bool
	// CAFile, if set, overrides the package's CAFile constant.
	CAFile string
	// Socket, if set, overrides the package's Socket constant.
	Socket   string
	Backends []Backend
	// Services are additional ports that forward to LoadBalancer Services.
	Services []Service
}

// APIPorts returns the ports on which to serve the API.
func (c Config) APIPorts() []int { return apiPorts(c.Port) }

// apiPorts adds the port of the cluster's own endpoint to kind's port.
func apiPorts(port int) []int {
	if port == nodespec.APIServerPort {
		return []int{port, nodespec.APIPort}
	}
	return []int{port}
}

// Service is a port that forwards to a Kubernetes Service. Addrs lists the IPs that the Service
// might have. haproxy health-checks them all and forwards to the first one that responds.
type Service struct {
	Listen int // the port to listen on, on all addresses
	Port   int // the target port on Addrs
	Addrs  []netip.Addr
}

// Servers returns the candidate endpoints of the Service, in order of preference.
func (s Service) Servers() []netip.AddrPort {
	var out []netip.AddrPort
	for _, a := range s.Addrs {
		out = append(out, netip.AddrPortFrom(a, uint16(s.Port)))
	}
	return out
}

// Backend is one kube-apiserver.
type Backend struct {
	Name string // the node name
	Addr netip.AddrPort
}

//go:embed haproxy.cfg.tmpl
var source string

var config = template.Must(template.New("haproxy.cfg").Parse(source))

// renderHAProxy returns haproxy's configuration. It fails if a port has no backends, because
// haproxy would silently refuse every client.
func renderHAProxy(c Config) ([]byte, error) {
	if err := checkBackends(c.Backends); err != nil && c.Port != 0 {
		return nil, err
	}
	for _, s := range c.Services {
		if len(s.Addrs) == 0 {
			return nil, fmt.Errorf("load balancer: port %d has no backends", s.Port)
		}
	}
	c.CAFile, c.Socket = cmp.Or(c.CAFile, CAFile), cmp.Or(c.Socket, Socket)
	var buf bytes.Buffer
	if err := config.Execute(&buf, c); err != nil {
		return nil, fmt.Errorf("rendering haproxy.cfg: %w", err)
	}
	return buf.Bytes(), nil
}
