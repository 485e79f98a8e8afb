package local

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
	"github.com/kluster-project/kluster/provider/docker"
	"github.com/kluster-project/kluster/provider/kubernetes"
)

// Providers are the names of all, the default first.
var Providers = []string{"docker", kubernetes.Name}

// Target says where nodes run. What is empty is taken from the environment.
type Target struct {
	Provider string
	// HostContext is the host cluster's in the kubeconfig. It implies that provider.
	HostContext string
}

// InHostCluster reports whether nodes are pods.
func (t Target) InHostCluster() (bool, error) {
	chosen := cmp.Or(t.Provider, os.Getenv(provider.Variable), Providers[0])
	switch {
	case !slices.Contains(Providers, chosen):
		return false, failure.New(fmt.Sprintf("there is no provider %q", chosen), failure.Exit(failure.CodeUsage),
			failure.Hint("--provider and %s take %s", provider.Variable, strings.Join(Providers, " or ")))
	case t.HostContext != "" && t.Provider == Providers[0]:
		return false, failure.New("a host context is for the provider "+kubernetes.Name, failure.Exit(failure.CodeUsage))
	}
	return chosen == kubernetes.Name || t.HostContext != "", nil
}

// builderTime bounds the wait for an engine that most commands on a host cluster do without.
const builderTime = 5 * time.Second

// Connect reaches the target; engine reaches this machine's.
func (t Target) Connect(ctx context.Context, to status.Reporter, engine func(context.Context) (provider.Provider, error)) (provider.Provider, error) {
	pods, err := t.InHostCluster()
	if err != nil {
		return nil, err
	}
	if !pods {
		return engine(ctx)
	}
	opt := kubernetes.Options{Context: t.HostContext, Credentials: docker.Credentials, Published: Images(), Reporter: to}
	brief, cancel := context.WithTimeout(ctx, builderTime)
	defer cancel()
	opt.Builder, _ = engine(brief) // what needs it says that there is none
	return connect(ctx, func(ctx context.Context) (provider.Provider, error) { return kubernetes.New(ctx, opt) })
}
