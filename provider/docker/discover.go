package docker

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/cli/cli/config/configfile"
	"github.com/docker/docker/client"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/provider"
)

// podmanHostVariable is Podman's equivalent of DOCKER_HOST.
const podmanHostVariable = "CONTAINER_HOST"

// discovery holds the properties of the host that determine where an engine listens.
type discovery struct {
	goos       string
	uid        int
	dockerHost string // Docker's default address
}

func thisHost() discovery { return discovery{runtime.GOOS, os.Geteuid(), client.DefaultDockerHost} }

// find returns the endpoint of the named engine. With no name, it picks Docker if Docker is
// installed or configured, even if stopped. Falling back to Podman would hide the user's clusters.
func (d discovery) find(ctx context.Context, file *configfile.ConfigFile, engine string) (endpoint, error) {
	if engine == Podman {
		return d.podman(ctx)
	}
	docker, err := resolveEndpoint(file)
	if strings.HasSuffix(docker.host, "/podman.sock") { // the podman-docker package sets DOCKER_HOST to this
		docker.startPodman = d.startCommand()
	}
	if err != nil || engine == Docker || !docker.isDefault || d.hasDocker() {
		return docker, err
	}
	if os.Getenv(podmanHostVariable) != "" || installed(Podman) || slices.ContainsFunc(d.podmanSockets(), exists) {
		return d.podman(ctx)
	}
	return docker, nil
}

// hasDocker reports whether Docker's socket or dockerd exists; the "docker" command may be a podman
// alias. It is always true on Windows, where Podman also listens on Docker's named pipe.
func (d discovery) hasDocker() bool {
	socket, isFile := socketPath(d.dockerHost)
	return !isFile || exists(socket) || installed(engines[Docker].daemon)
}

func installed(binary string) bool {
	_, err := exec.LookPath(binary)
	return err == nil
}

// podman returns CONTAINER_HOST if set, else the first live Podman socket, else the default one.
func (d discovery) podman(ctx context.Context) (endpoint, error) {
	end := endpoint{host: os.Getenv(podmanHostVariable), startPodman: d.startCommand()}
	switch {
	case strings.HasPrefix(end.host, "ssh://"):
		return end, failure.With(fmt.Errorf("%w: %s cannot be an ssh:// address", provider.ErrUnavailable, podmanHostVariable),
			failure.Hint("unset it to use the local Podman or podman machine"))
	case end.host != "":
	case d.goos == "windows":
		end.host = "npipe:////./pipe/podman-machine-default"
	default:
		sockets := d.podmanSockets()
		end.host = "unix://" + sockets[max(0, slices.IndexFunc(sockets, func(path string) bool {
			conn, err := new(net.Dialer).DialContext(ctx, "unix", path)
			return err == nil && conn.Close() == nil
		}))]
	}
	return end, nil
}

// podmanSockets returns Podman's default socket path, followed by any "podman machine" sockets.
func (d discovery) podmanSockets() []string {
	dir, usual := cmp.Or(os.Getenv("XDG_RUNTIME_DIR"), "/run/user/"+strconv.Itoa(d.uid)), "podman.sock"
	switch {
	case d.goos != "linux":
		dir, usual = os.TempDir(), "podman-machine-default-api.sock"
	case d.uid == 0:
		dir = "/run"
	}
	machines, _ := filepath.Glob(filepath.Join(dir, "podman", "*-api.sock")) // a bad pattern matches nothing
	return append([]string{filepath.Join(dir, "podman", usual)}, machines...)
}

func (d discovery) startCommand() string {
	if d.goos != "linux" {
		return "podman machine start"
	}
	return strings.Join(systemctl(d.uid != 0, "enable", "--now", "podman.socket"), " ")
}

func systemctl(rootless bool, args ...string) []string {
	if rootless {
		return append([]string{"systemctl", "--user"}, args...)
	}
	return append([]string{"systemctl"}, args...)
}
