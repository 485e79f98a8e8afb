package loadbalancer

import (
	"context"
	"slices"
	"syscall"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Kind is an implementation of the API load balancer.
type Kind struct {
	Name string
	// Package is the Debian package that this load balancer needs in the node image. It is "" if
	// every node image includes the load balancer.
	Package string
	// File is the path of the configuration file in the load balancer container.
	File string
	// Command is the command line that runs the load balancer. Check is the command line that
	// validates a configuration file; the caller appends the file name.
	Command, Check []string
	// Finish is the signal for a graceful shutdown, and Reload is the signal to reload the
	// configuration.
	Finish, Reload syscall.Signal
	// Services is true if this load balancer can also forward host ports to Services.
	Services bool
	// Virtual is true if this load balancer forwards to one virtual IP, which moves between the
	// control plane nodes.
	Virtual bool

	// Render returns a configuration. Backends returns the API servers in a configuration, and
	// SetBackends replaces them, leaving the rest unchanged.
	Render      func(Config) ([]byte, error)
	Backends    func(config []byte) ([]Backend, error)
	SetBackends func(config []byte, backends []Backend) ([]byte, error)
	// Live controls the load balancer process that runs in the current container.
	Live Live
}

// Live controls a running load balancer.
type Live interface {
	// Prepare is called before the load balancer first starts.
	Prepare() error
	// Apply updates the backends to match a configuration. Removed backends get no new sessions,
	// and if cut is true, their existing sessions are closed.
	Apply(ctx context.Context, config []byte, cut bool) error
	// Leave takes the given backends out of service and closes their sessions. It enables all other
	// backends. Leave is idempotent.
	Leave(ctx context.Context, addrs []string) error
}

var haproxy = Kind{
	Name: "haproxy", File: nodespec.LoadBalancerConfig, Services: true,
	Command: []string{"haproxy", "-W", "-f", nodespec.LoadBalancerConfig}, Check: []string{"haproxy", "-c", "-dW", "-f"},
	Finish: usr1, Reload: usr2,
	Render: renderHAProxy, Backends: haproxyBackends, SetBackends: setHAProxyBackends, Live: HAProxy{Socket: Socket},
}

// kinds lists the implementations, the default first.
var kinds = []Kind{
	haproxy,
	{
		Name: "nginx", File: nginxFile, Package: "libnginx-mod-stream",
		Command: []string{"nginx", "-e", "stderr", "-g", nginxOptions, "-c", nginxRun}, Check: []string{"nginx", "-e", "stderr", "-g", nginxOptions, "-t", "-c"},
		Finish: syscall.SIGQUIT, Reload: syscall.SIGHUP,
		Render: renderNginx, Backends: nginxBackends, SetBackends: setNginxBackends, Live: Nginx{File: nginxFile, Run: nginxRun, PID: nginxPID},
	},
	keepalived(),
}

// keepalived returns a Kind that uses keepalived to manage a virtual IP on the control plane nodes.
// haproxy forwards from the host to that IP, so its only backend never changes.
func keepalived() Kind {
	k := haproxy
	k.Name, k.Package, k.Virtual = "keepalived", "keepalived", true
	k.SetBackends = func(config []byte, _ []Backend) ([]byte, error) { return config, nil }
	return k
}

// Linux signal numbers, defined here so that the package compiles on every OS.
const (
	usr1 = syscall.Signal(10)
	usr2 = syscall.Signal(12)
)

// Names returns the names of the load balancer implementations, the default first.
func Names() []string {
	var names []string
	for _, k := range kinds {
		names = append(names, k.Name)
	}
	return names
}

// Get returns the named load balancer implementation, or the default if the name is unknown.
func Get(name string) Kind {
	return kinds[max(0, slices.Index(Names(), name))]
}
