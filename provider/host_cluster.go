package provider

import (
	"context"
	"net"
	"net/netip"
)

// Variable is the environment variable that selects the provider.
const Variable = "KLUSTER_PROVIDER"

// HostCluster is a shared Kubernetes cluster whose pods serve as kluster nodes. A Service in the
// host cluster load-balances each nested cluster's API servers (see Node.Service). Nodes that run
// as pods cannot publish ports on the local machine or mount local directories.
type HostCluster interface {
	// Name returns the host cluster's context name in the user's kubeconfig.
	Name() string
	// Env returns the environment variables that another kluster process needs to reach this host
	// cluster from any working directory.
	Env() []string
	// Ranges returns the address ranges of the host cluster's nodes, pods and Services. kluster's
	// nodes must reach those addresses, so a cluster's subnets must not overlap them.
	Ranges(ctx context.Context) ([]netip.Prefix, error)
	// Registry returns the registry that the host cluster's nodes pull images from, or the zero
	// value if none is known.
	Registry(ctx context.Context) (Registry, error)
	// Forward forwards the listener's connections to the API servers behind a load balancer. It
	// runs until the load balancer is removed or ctx is done, and then closes the listener.
	Forward(ctx context.Context, balancerID string, from net.Listener) error
	// ShareKubeconfig stores a kubeconfig in the load balancer's namespace, where jobs that run in the
	// host cluster can read it.
	ShareKubeconfig(ctx context.Context, balancerID string, conf []byte) error
	// Examine checks whether the host cluster meets kluster's requirements. It changes nothing.
	Examine(ctx context.Context) []Finding
}

// Finding is the result of a check. It is a failure if Fatal is set, and a warning if only Advice
// is set.
type Finding struct {
	Name, Found, Advice string
	Fatal               bool
}
