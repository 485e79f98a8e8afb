package docker

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"

	"github.com/containerd/errdefs"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/provider"
)

// Access implements provider.Provider.
func (p *Provider) Access(ctx context.Context) (provider.Access, error) {
	if !p.endpoint.local() {
		return provider.Access{Host: p.endpoint.hostname(), SSH: p.endpoint.isSSH(), Unrouted: true}, nil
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
		return provider.Access{}, fmt.Errorf("getting the engine's system info: %w", explain(err))
	}
	// Rootless Docker always has its own network namespace, but its published ports are reachable.
	apart := !isRootless(info) && inOtherNetwork(p.daemonPID(ctx))
	return provider.Access{Apart: apart, Unrouted: apart || !routesToContainers(info, shared)}, nil
}

// ownContainer returns the ID of the container that this process runs in, or "".
func ownContainer() string { return containerOf(string(readProc("self/mountinfo"))) }

// ownFile matches the mountinfo entry of a file that the engine mounts into every container. The source
// path contains the container ID.
var ownFile = regexp.MustCompile(`[/-]containers/([0-9a-f]{64})/(?:userdata/)?(?:hostname|hosts|resolv\.conf) /etc/`)

// containerOf extracts the container ID from mountinfo. It returns "" if there is none.
func containerOf(mountinfo string) string {
	if found := ownFile.FindStringSubmatch(mountinfo); found != nil {
		return found[1]
	}
	return ""
}

// networkOwner returns the ID of the container that owns the given container's network namespace.
// It returns "" for host networking, or if this daemon does not know the container.
func (p *Provider) networkOwner(ctx context.Context, id string) (string, error) {
	found, err := p.api.ContainerInspect(ctx, id)
	switch {
	case errdefs.IsNotFound(err):
		return "", nil
	case err != nil:
		return "", fmt.Errorf("inspecting the container that kluster runs in: %w", explain(err))
	case found.HostConfig.NetworkMode.IsHost():
		return "", nil
	case found.HostConfig.NetworkMode.IsContainer():
		return p.networkOwner(ctx, found.HostConfig.NetworkMode.ConnectedContainer())
	}
	return found.ID, nil
}

// inOtherNetwork reports whether pid is known to be in a different network namespace from this
// process. The check needs root.
func inOtherNetwork(pid int) bool {
	// Read thread-self, not self (the main thread): a program that imports kluster may have moved its
	// main thread to another namespace.
	own, err := os.Readlink(filepath.Join(procDir, "thread-self/ns/net"))
	if err != nil || pid == 0 {
		return false
	}
	// Check all threads, because Podman leaves some, even its main thread, in other namespaces.
	links, _ := filepath.Glob(filepath.Join(procDir, strconv.Itoa(pid), "task/*/ns/net")) // the pattern is valid
	its := xslices.Distinct(xslices.Map(links, func(link string) string {
		ns, _ := os.Readlink(link) // Distinct drops the empty result
		return ns
	}))
	return len(its) > 0 && !slices.Contains(its, own)
}

func (e endpoint) hostname() string {
	u, err := url.Parse(e.host)
	if err != nil {
		return ""
	}
	return u.Hostname()
}
