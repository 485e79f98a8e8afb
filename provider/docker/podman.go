package docker

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/docker/docker/api/types/versions"
	"github.com/docker/docker/client"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/provider"
)

// minPodman is the oldest tested Podman version. Podman 4.3 ignores device cgroup rules, which
// privileged pods such as kube-proxy need. Versions before 5.1 cannot change a restart policy.
const minPodman = "5.4"

// identify detects whether the engine is Docker or Podman from a /_ping response header. It avoids
// /version, which makes both engines start several processes.
func (p *Provider) identify(ctx context.Context) error {
	resp, err := p.get(ctx, "/_ping")
	if err != nil {
		return p.endpoint.unreachable(err)
	}
	defer resp.Body.Close()
	switch version := resp.Header.Get("Libpod-Api-Version"); {
	case version == "":
		p.traits = engines[Docker]
	case versions.LessThan(version, minPodman):
		return failure.With(fmt.Errorf("%w: Podman at %s has version %s, but %s or newer is required", provider.ErrUnavailable, p.endpoint.address(), version, minPodman),
			failure.Hint("upgrade Podman, or use Docker"))
	default:
		p.traits = engines[Podman]
	}
	return nil
}

// get sends a request that the Docker client has no method for.
func (p *Provider) get(ctx context.Context, path string) (*http.Response, error) {
	at := &url.URL{Scheme: "http", Host: client.DummyHost}
	if daemon, err := client.ParseHostURL(p.api.DaemonHost()); err == nil && daemon.Scheme == "tcp" {
		at.Host, at.Path = daemon.Host, daemon.Path
		if p.endpoint.tls != nil {
			at.Scheme = "https"
		}
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, at.JoinPath(path).String(), nil)
	if err != nil {
		return nil, err
	}
	return p.api.HTTPClient().Do(req)
}

// libpodDetails reads the engine's details from Podman's own API.
func (p *Provider) libpodDetails(ctx context.Context) (details, error) {
	resp, err := p.get(ctx, "/v"+minPodman+".0/libpod/info")
	if err != nil {
		return details{}, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return details{}, fmt.Errorf("unexpected status %s", resp.Status)
	}
	var info struct {
		Host    struct{ CgroupControllers []string }
		Version struct{ Version string }
	}
	err = json.NewDecoder(resp.Body).Decode(&info)
	return details{
		version:        info.Version.Version,
		missingCgroups: missingCgroups(func(name string) bool { return slices.Contains(info.Host.CgroupControllers, name) }),
	}, err
}
