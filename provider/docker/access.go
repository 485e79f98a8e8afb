package docker

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"

	"github.com/containerd/errdefs"

	"github.com/kluster-project/kluster/provider"
)

// Access implements provider.Provider.
func (p *Provider) Access(ctx context.Context) (provider.Access, error) {
	if !p.endpoint.local() {
		return provider.Access{Host: p.endpoint.hostname(), Unrouted: true}, nil
	}
	if id := ownContainer(); id != "" {
		machine, err := p.networkOwner(ctx, id)
		if err != nil || machine != "" {
			return provider.Access{Machine: machine}, err
		}
	}
	shared, err := p.shared(ctx)
	if err != nil {
		return provider.Access{}, err
	}
	info, err := p.info(ctx)
	if err != nil {
		return provider.Access{}, fmt.Errorf("asking the engine about its host: %w", explain(err))
	}
	// A rootless engine always has its own network namespace, and forwards what it publishes.
	apart := !isRootless(info) && inOtherNetwork(p.daemonPID(ctx))
	return provider.Access{Apart: apart, Unrouted: apart || !routesToContainers(info, shared)}, nil
}

// ownContainer is the container that this process runs in, "" for none.
func ownContainer() string {
	mounts, err := os.ReadFile(filepath.Join(procDir, "self/mountinfo"))
	if err != nil { // not Linux, so no container
		return ""
	}
	return containerOf(string(mounts))
}

// ownFile is one of the files that engines mount into each container, from its own folder.
var ownFile = regexp.MustCompile(`/containers/([0-9a-f]{64})/(?:hostname|hosts|resolv\.conf) /etc/`)

// containerOf is the container whose mounts these are, "" if they are none's.
func containerOf(mountinfo string) string {
	if found := ownFile.FindStringSubmatch(mountinfo); found != nil {
		return found[1]
	}
	return ""
}

// networkOwner is the container whose network a container uses; "" where that is the
// engine's machine itself, or the container is another engine's.
func (p *Provider) networkOwner(ctx context.Context, id string) (string, error) {
	found, err := p.api.ContainerInspect(ctx, id)
	switch {
	case errdefs.IsNotFound(err):
		return "", nil
	case err != nil:
		return "", fmt.Errorf("looking up the container that this command runs in: %w", explain(err))
	case found.HostConfig.NetworkMode.IsHost():
		return "", nil
	case found.HostConfig.NetworkMode.IsContainer():
		return p.networkOwner(ctx, found.HostConfig.NetworkMode.ConnectedContainer())
	}
	return found.ID, nil
}

// inOtherNetwork reports whether a process is known to be in another network namespace than
// this one. Only root may look.
func inOtherNetwork(pid int) bool {
	own, err := os.Readlink(filepath.Join(procDir, "self/ns/net"))
	if err != nil || pid == 0 {
		return false
	}
	its, err := os.Readlink(filepath.Join(procDir, strconv.Itoa(pid), "ns/net"))
	return err == nil && its != own
}

// hostname is the endpoint's machine.
func (e endpoint) hostname() string {
	u, err := url.Parse(e.host)
	if err != nil {
		return ""
	}
	return u.Hostname()
}
