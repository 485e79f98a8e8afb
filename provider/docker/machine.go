package docker

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/system"
)

// sharing records whether this process is known to share a kernel and files with the Docker daemon.
// A local socket does not prove either: it may forward to a VM or another machine, or be mounted
// into a container.
type sharing struct {
	kernel bool // /proc and /sys describe the daemon's kernel
	files  bool // /dev, /lib/modules and the data root are shared too
}

// clientFacts describes the machine that this process runs on.
type clientFacts struct {
	kernel, hostname string
	inEngine         bool // this process runs in one of the daemon's containers
	seesDaemon       bool // dockerd itself listens on the socket
	seesDataRoot     bool
}

// sharedWith determines what this process shares with a daemon at a local endpoint. Equal kernel
// releases do not prove that the kernel is shared: Docker Desktop uses the WSL 2 kernel, and a VM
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
		return sharing{}, fmt.Errorf("getting Docker system info: %w", explain(err))
	}
	// On error these values stay empty and match no daemon.
	hostname, _ := os.Hostname()
	c := clientFacts{kernel: strings.TrimSpace(string(readProc("sys/kernel/osrelease"))), hostname: hostname, seesDataRoot: exists(info.DockerRootDir)}
	if path, ok := socketPath(p.endpoint.host); ok {
		c.seesDaemon = processName(listenerPID(path)) == "dockerd"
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

// routesToContainers reports whether the host can reach the container addresses of a daemon at a
// local endpoint. OrbStack sets up routes into its VM; Docker Desktop and Colima do not. Rootless
// Docker keeps its bridges in its own network namespace.
func routesToContainers(info system.Info, shared sharing) bool {
	return info.OperatingSystem == "OrbStack" || shared.kernel && !isRootless(info)
}
