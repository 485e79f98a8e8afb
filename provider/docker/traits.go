package docker

// The names of the supported container engines, which are also the names of their commands.
const (
	Docker = "docker"
	Podman = "podman"
)

// traits describes how an engine differs from Docker. Check these fields rather than the engine's
// name. For Docker, only command, product and daemon are set.
type traits struct {
	command, product string
	daemon           string // the process that serves the API

	// libpodInfo is true if the version and cgroup controllers must be read from Podman's native API,
	// because its Docker-compatible API reports them incorrectly.
	libpodInfo bool
	// limitsCaps is true if --cap-add=ALL skips the capabilities that the engine lacks.
	limitsCaps bool
	// unmask holds the security options that expose all of /proc and /sys. It is set for engines that
	// ignore empty MaskedPaths and ReadonlyPaths.
	unmask []string
	// volumeOptions holds mount options for named volumes. If it is set, kluster creates each volume
	// itself, because the engine ignores the labels and options in a volume mount.
	volumeOptions string
	// interimNetwork is the network to use for a new container whose own network does not exist yet.
	// The container is moved when it first starts. Empty means that the engine does not need this.
	interimNetwork string
	// bridgeAlias is the name of the default "bridge" network in container inspect output.
	bridgeAlias string
	// alwaysFixesAddrs is true if the engine accepts fixed IPs on every network.
	alwaysFixesAddrs bool
	// copiesPerMount is true if files must be copied into each volume of a stopped container
	// separately. Such an engine also creates a missing destination directory instead of failing.
	copiesPerMount bool
	// loadsAllLayers is true if an image archive must include the layers that the engine already has.
	loadsAllLayers bool
	// ignoresConsoleSize is true if a command's terminal size must be set after the command has started.
	ignoresConsoleSize bool
	// bindsAsUser is true if the rootless engine can publish only the ports that its user can bind.
	bindsAsUser bool
	// listsInsecure is true if the engine reports all registries to which it pushes without TLS.
	listsInsecure bool
	// restartUnit is the systemd unit that starts a daemonless engine's containers after a reboot.
	restartUnit string
	// authFiles returns the registry credential files to check before Docker's config file.
	authFiles func() []string
}

var engines = map[string]traits{
	Docker: {command: Docker, product: "Docker Engine", daemon: "dockerd", listsInsecure: true},
	Podman: {
		command: Podman, product: "Podman", daemon: "podman",
		libpodInfo:         true,
		limitsCaps:         true,
		unmask:             []string{"unmask=ALL"},
		volumeOptions:      "nocopy,dev,suid,exec",
		interimNetwork:     "bridge",
		bridgeAlias:        "podman",
		alwaysFixesAddrs:   true,
		copiesPerMount:     true,
		loadsAllLayers:     true,
		ignoresConsoleSize: true,
		bindsAsUser:        true,
		restartUnit:        "podman-restart.service",
		authFiles:          podmanAuthFiles,
	},
}
