package command

import (
	"context"
	"net/netip"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/provider"
)

// Deps holds the external dependencies of the commands. Tests replace them with fakes.
type Deps struct {
	// Connect connects to the container engine.
	Connect func(ctx context.Context, engine string) (provider.Provider, error)
	// Env builds the dependencies for cluster operations such as create and delete.
	Env func(p provider.Provider, r status.Reporter) (*cluster.Env, error)
	// FreeSubnets returns subnets from the given pools, avoiding the prefixes that are already
	// taken.
	FreeSubnets func(pools, taken []netip.Prefix) ([]netip.Prefix, error)
	// Config returns the supported Kubernetes versions, runtimes and add-ons.
	Config func() (clusterconfig.Options, error)
	// Reach tests the connections to upstream's hosts. If nil, doctor contacts none.
	Reach func(c *download.Client, ctx context.Context, hosts []string) []error
	// IsCutOff reports whether no upstream host answers. If nil, they are assumed to answer.
	IsCutOff func(c *download.Client, ctx context.Context) bool
	// CacheDir returns kluster's cache directory.
	CacheDir func() (string, error)
	// LookupEnv defaults to os.LookupEnv.
	LookupEnv func(name string) (string, bool)
}
