package provider

import (
	"context"
	"net"
	"net/netip"
)

// Variable names the provider in the environment.
const Variable = "KLUSTER_PROVIDER"

// HostCluster is what a provider has whose nodes are scheduled onto machines that many people
// share. It balances the API itself (Node.Service), and has no ports or folders of this machine
// to give.
type HostCluster interface {
	// Name tells it from others: its context in the user's kubeconfig.
	Name() string
	// Env makes another process of kluster reach it, from any folder.
	Env() []string
	// Ranges are the addresses of its machines, pods and Services. Nodes must reach them, so no
	// subnet of a cluster may overlap them.
	Ranges(ctx context.Context) ([]netip.Prefix, error)
	// Registry is where its machines pull images from; the zero value if none is known.
	Registry(ctx context.Context) (Registry, error)
	// Forward leads connections to the API behind a load balancer, until that is removed or ctx
	// ends. It closes the listener.
	Forward(ctx context.Context, balancerID string, from net.Listener) error
	// ShareKubeconfig leaves a kubeconfig beside a load balancer, for jobs in the host cluster.
	ShareKubeconfig(ctx context.Context, balancerID string, conf []byte) error
	// Examine checks whether it is fit for clusters, and changes nothing.
	Examine(ctx context.Context) []Finding
}

// Finding is the result of a check. One with Advice is a warning, unless it is Fatal.
type Finding struct {
	Name, Found, Advice string
	Fatal               bool
}
