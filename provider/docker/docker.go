// Package docker implements provider.Provider with containers as nodes. It supports Docker Engine 20.10
// (API 1.41) and newer, and Podman 5.4 and newer through its Docker-compatible API. The rest of kluster
// uses these engines only through this package.
//
// This package is not an API: it changes without notice.
package docker

import (
	"context"
	"fmt"

	"github.com/docker/docker/api/types/system"
	"github.com/docker/docker/api/types/versions"
	"github.com/docker/docker/client"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/provider"
)

// minAPI is the API version of Docker Engine 20.10.
const minAPI = "1.41"

// Provider is a provider.Provider backed by one container engine.
type Provider struct {
	api      *client.Client
	endpoint endpoint
	traits   traits
	proxies  map[string]string
	// These lookups are cached, because the daemon spawns processes to answer them.
	details func(context.Context) (details, error)
	info    func(context.Context) (system.Info, error)
	missing func(context.Context) ([]string, error)
	shared  func(context.Context) (sharing, error)

	clock clock
}

var _ provider.Provider = (*Provider)(nil)

// New connects to the daemon that the Docker CLI would use. In order of precedence, that is
// DOCKER_HOST, DOCKER_CONTEXT, the current context or the default socket. Like the CLI, it honours
// DOCKER_TLS_VERIFY, DOCKER_CERT_PATH, DOCKER_API_VERSION and DOCKER_CONFIG. On a host without Docker,
// it connects to Podman. It returns provider.ErrUnavailable if the engine is unreachable or too old.
func New(ctx context.Context) (*Provider, error) { return NewFor(ctx, "") }

// NewFor is like New, but connects only to the given engine: Docker, Podman, or "" for either. It
// looks for Podman at CONTAINER_HOST, the user's socket and the sockets of "podman machine".
func NewFor(ctx context.Context, engine string) (*Provider, error) {
	file, err := loadConfig()
	if err != nil {
		return nil, err
	}
	end, err := thisHost().find(ctx, file, engine)
	if err != nil {
		return nil, err
	}
	api, err := end.connect()
	if err != nil {
		return nil, fmt.Errorf("creating a client for %s: %w", end.address(), err)
	}
	p := &Provider{api: api, endpoint: end, proxies: proxyEnv(file, end.host)}
	p.info, p.details, p.missing = provider.Once(p.fetchInfo), provider.Once(p.findDetails), provider.Once(p.findMissingCaps)
	p.shared = provider.Once(p.findSharing)
	if err := p.negotiate(ctx); err != nil {
		api.Close()
		return nil, err
	}
	return p, nil
}

// Abilities implements provider.Provider.
func (p *Provider) Abilities() provider.Abilities {
	return provider.Abilities{
		Images: p, Stopper: p, Pauser: p, Meter: p, Connector: p, Volumes: p, Records: records{p}, Builder: p,
		Credentials: p.credentials, Pull: p.pull, Examine: p.examine, ClockAhead: p.clockAhead, Env: p.endpoint.env(),
		Tunnel: p.endpoint.tunnel(),
	}
}

// Close closes idle connections to the daemon.
func (p *Provider) Close() error { return p.api.Close() }

// negotiate picks an API version and checks that the daemon is supported.
func (p *Provider) negotiate(ctx context.Context) error {
	ping, err := p.api.Ping(ctx)
	if err != nil {
		return p.endpoint.unreachable(err)
	}
	if err := p.identify(ctx); err != nil {
		return err
	}
	p.api.NegotiateAPIVersionPing(ping)
	if v := p.api.ClientVersion(); versions.LessThan(v, minAPI) {
		return failure.With(fmt.Errorf("%w: Docker at %s uses API version %s, but %s or newer is required",
			provider.ErrUnavailable, p.endpoint.address(), v, minAPI),
			failure.Hint("upgrade to Docker Engine 20.10 or newer"))
	}
	if ping.OSType != "" && ping.OSType != "linux" {
		return failure.With(fmt.Errorf("%w: Docker at %s runs %s containers",
			provider.ErrUnavailable, p.endpoint.address(), ping.OSType),
			failure.Hint("switch Docker to Linux containers"))
	}
	return nil
}

// apiBefore reports whether the negotiated API version is older than v.
func (p *Provider) apiBefore(v string) bool {
	return versions.LessThan(p.api.ClientVersion(), v)
}
