package download

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"path"
	"sync"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
)

// repository is an image repository on one server: the origin or a mirror.
type repository struct {
	c        *Client
	server   *url.URL // its path is prepended to the repository name
	name     string
	optional bool // a Docker Hub mirror or cache, which is tried once
}

// eachRepository tries each server that may have an image, until one succeeds.
func (c *Client) eachRepository(ctx context.Context, image name.Repository, try func(repository) error) error {
	host, repo := canonicalHost(image.RegistryStr()), image.RepositoryStr()
	if mirror := c.Upstream.mirror(host); mirror != nil {
		return try(repository{c: c, server: mirror, name: repo})
	}
	origin := &url.URL{Scheme: "https", Host: host}
	if origin.Hostname() == "localhost" || net.ParseIP(origin.Hostname()).IsLoopback() {
		origin.Scheme = "http"
	}
	if host == dockerHub {
		origin.Host = "registry-1.docker.io"
		for _, address := range c.HubMirrors {
			mirror, err := parseServer(address)
			if err == nil && try(repository{c: c, server: mirror, name: repo, optional: true}) == nil {
				return nil
			}
			if ctx.Err() != nil {
				return ctx.Err()
			}
		}
	}
	return try(repository{c: c, server: origin, name: repo})
}

// hubCacheHost is Google's public cache of Docker Hub.
const hubCacheHost = "mirror.gcr.io"

// hubCache returns a Docker Hub repository's copy in a public cache. It returns false for other
// registries, and if the user chose a mirror for Docker Hub.
func (c *Client) hubCache(image name.Repository) (repository, bool) {
	if canonicalHost(image.RegistryStr()) != dockerHub || c.Upstream.mirrors[dockerHub] != nil {
		return repository{}, false
	}
	server := c.Upstream.mirror(hubCacheHost)
	if server == nil {
		server = &url.URL{Scheme: "https", Host: hubCacheHost}
	}
	return repository{c: c, server: server, name: image.RepositoryStr(), optional: true}, true
}

// path returns the repository's name on its server.
func (r repository) path() string { return path.Join("/", r.server.Path, r.name)[1:] }

// source returns the location of a manifest or a blob. kind is "manifests" or "blobs".
func (r repository) source(kind, id, accept string) source {
	base := r.server.Scheme + "://" + r.server.Host + "/v2/" + r.path()
	address := base + "/" + kind + "/" + id
	return source{
		name:      address,
		noRetries: r.optional,
		dockerHub: canonicalHost(r.server.Host) == dockerHub,
		get: func(ctx context.Context, offset int64) (*http.Response, error) {
			session, ok := r.c.sessions.Load(base)
			if !ok {
				var err error
				if session, err = r.authenticate(ctx); err != nil {
					return nil, err
				}
				r.c.sessions.Store(base, session)
			}
			return get(ctx, session.(http.RoundTripper), address, accept, offset)
		},
	}
}

// authenticate returns a transport that sends credentials to this registry only.
func (r repository) authenticate(ctx context.Context) (http.RoundTripper, error) {
	var options []name.Option
	if r.server.Scheme == "http" {
		options = append(options, name.Insecure)
	}
	registry, err := name.NewRegistry(r.server.Host, options...)
	if err != nil {
		return nil, err
	}
	inner, scopes := fixedScheme{r.server, guard{r.c}}, []string{"repository:" + r.path() + ":pull"}
	login := r.login(ctx)
	session, err := transport.NewWithContext(ctx, registry, login, inner, scopes)
	var refused *transport.Error
	if login != authn.Anonymous && errors.As(err, &refused) {
		// Fall back to anonymous access, so that an expired login does not block a public image.
		return transport.NewWithContext(ctx, registry, authn.Anonymous, inner, scopes)
	}
	return session, err
}

// login looks up credentials once per registry, because a credential helper may prompt the user.
func (r repository) login(ctx context.Context) authn.Authenticator {
	if user := r.server.User; user != nil {
		password, _ := user.Password()
		return &authn.Basic{Username: user.Username(), Password: password}
	}
	if r.c.Login == nil {
		return authn.Anonymous
	}
	host := canonicalHost(r.server.Host)
	lookup, _ := r.c.logins.LoadOrStore(host, sync.OnceValue(func() authn.Authenticator {
		ctx, cancel := context.WithTimeout(ctx, r.c.timing.stall)
		defer cancel()
		config, err := r.c.Login(ctx, host)
		if err != nil || config == (authn.AuthConfig{}) {
			return authn.Anonymous
		}
		return authn.FromConfig(config)
	}))
	return lookup.(func() authn.Authenticator)()
}

// fixedScheme forces a registry's URL scheme. Without it, go-containerregistry would fall back to
// http for any private address.
type fixedScheme struct {
	server *url.URL
	inner  http.RoundTripper
}

func (f fixedScheme) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Host == f.server.Host && req.URL.Path == "/v2/" && req.Response == nil {
		req = req.Clone(req.Context())
		req.URL.Scheme = f.server.Scheme
	}
	return f.inner.RoundTrip(req)
}
