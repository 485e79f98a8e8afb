package docker

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/system"
)

// sharing records whether this process is known to share a kernel and a file system with the Docker
// daemon. A local socket proves neither, because the socket may be forwarded from a VM or another
// machine, or be mounted into a container.
type sharing struct {
	kernel bool // /proc and /sys describe the daemon's kernel
	files  bool // /dev, /lib/modules and the data root are shared too
}

// clientFacts describes the machine that this process runs on.
type clientFacts struct {
	kernel, hostname string
	inEngine         bool // this process runs in one of the daemon's containers
	seesDaemon       bool // the daemon itself listens on the socket
	seesDataRoot     bool
}

// sharedWith determines whether this process shares a kernel and files with a local daemon.
// Comparing kernel releases is not enough, because Docker Desktop uses the WSL 2 kernel, and a VM
// may run the same release as its host.
func (c clientFacts) sharedWith(info system.Info, socket bool) sharing {
	if c.kernel == "" || c.kernel != info.KernelVersion {
		return sharing{}
	}
	sameName := c.hostname == info.Name
	return sharing{
		kernel: sameName || c.inEngine || c.seesDaemon,
		files:  sameName && socket && !c.inEngine && c.seesDataRoot,
	}
}

func (p *Provider) findSharing(ctx context.Context) (sharing, error) {
	if !p.endpoint.local() {
		return sharing{}, nil
	}
	info, err := p.info(ctx)
	if err != nil {
		return sharing{}, fmt.Errorf("getting the engine's system info: %w", explain(err))
	}
	// Ignore errors: an empty hostname or kernel release never matches the daemon's.
	hostname, _ := os.Hostname()
	c := clientFacts{kernel: strings.TrimSpace(string(readProc("sys/kernel/osrelease"))), hostname: hostname, seesDataRoot: exists(info.DockerRootDir)}
	if path, ok := socketPath(p.endpoint.host); ok {
		c.seesDaemon = processName(listenerPID(path)) == p.traits.daemon
	}
	if id := ownContainer(); id != "" {
		_, err := p.api.ContainerInspect(ctx, id)
		if err != nil && !errdefs.IsNotFound(err) {
			return sharing{}, fmt.Errorf("inspecting the container that kluster runs in: %w", explain(err))
		}
		c.inEngine = err == nil
	}
	return c.sharedWith(info, p.endpoint.isSocket()), nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// routesToContainers reports whether the host can connect directly to a local daemon's container
// IPs. That works with OrbStack, which sets up routes into its VM, but not with Docker Desktop or
// Colima. It also fails with rootless Docker, whose bridges are in a separate network namespace.
func routesToContainers(info system.Info, shared sharing) bool {
	return info.OperatingSystem == "OrbStack" || shared.kernel && !isRootless(info)
}
