package setup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/provider"
	"github.com/kluster-project/kluster/provider/docker"
	"github.com/kluster-project/kluster/provider/kubernetes"
)

// Providers lists the provider names.
var Providers = []string{docker.Docker, docker.Podman, kubernetes.Name}

// Target selects where nodes run. Empty fields default to values from the environment.
type Target struct {
	Provider string
	// HostContext is the kubeconfig context of the host cluster. Setting it selects the kubernetes
	// provider.
	HostContext string
	// EngineOnly forces Docker or Podman, even if the other fields ask for nodes that run as pods.
	EngineOnly bool
}

// IsEngine reports whether name is a provider that is a container engine.
func IsEngine(name string) bool { return name == docker.Docker || name == docker.Podman }

// engine returns the selected container engine, or "" to detect it.
func (t Target) engine() string {
	name, _ := xslices.Find([]string{t.Provider, os.Getenv(provider.Variable), os.Getenv(KindVariable)}, IsEngine)
	return name
}

// KindVariable is kind's environment variable for selecting the container engine.
const KindVariable = "KIND_EXPERIMENTAL_PROVIDER"

// InHostCluster reports whether nodes run as pods in a host cluster.
func (t Target) InHostCluster() (bool, error) {
	chosen := cmp.Or(t.Provider, os.Getenv(provider.Variable), Providers[0])
	switch {
	case t.EngineOnly:
		return false, nil
	case !slices.Contains(Providers, chosen):
		return false, failure.New(fmt.Sprintf("unknown provider %q", chosen), failure.Exit(failure.CodeUsage),
			failure.Hint("set --provider or %s to one of: %s", provider.Variable, strings.Join(Providers, ", ")))
	case t.HostContext != "" && t.Provider != "" && t.Provider != kubernetes.Name:
		return false, failure.New("running nodes as pods (--host-context) requires provider "+kubernetes.Name, failure.Exit(failure.CodeUsage))
	}
	return chosen == kubernetes.Name || t.HostContext != "", nil
}

// builderTimeout limits the wait for the local container engine when nodes run in a host cluster.
// The timeout is short because most commands do not need the engine in that case.
const builderTimeout = 5 * time.Second

// Connect returns the provider for the target. The engine argument is the function that connects to
// the local container engine.
func (t Target) Connect(ctx context.Context, to status.Reporter, engine func(context.Context, string) (provider.Provider, error)) (provider.Provider, error) {
	pods, err := t.InHostCluster()
	if err != nil {
		return nil, err
	}
	if !pods {
		return engine(ctx, t.engine())
	}
	opt := kubernetes.Options{Context: t.HostContext, Credentials: docker.Credentials, Published: Images(), Reporter: to}
	brief, cancel := context.WithTimeout(ctx, builderTimeout)
	defer cancel()
	opt.Builder, _ = engine(brief, t.engine()) // optional: commands that need a local engine fail later
	return connect(ctx, func(ctx context.Context) (provider.Provider, error) { return kubernetes.New(ctx, opt) })
}
