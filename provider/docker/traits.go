package docker

// The names of the supported container engines, which are also the names of their commands.
const (
	Docker = "docker"
	Podman = "podman"
)

// traits lists the differences between the engines that serve the Docker API. Code tests a trait,
// never an engine's name. Docker has the zero value of every trait below the names.
type traits struct {
	command, product string
	daemon           string // the process that serves the API

	// libpodInfo is true if only Podman's own API reports the engine's version and cgroup controllers
	// correctly.
	libpodInfo bool
	// limitsCaps is true if the capability "ALL" omits those that the engine lacks, in any API version.
	limitsCaps bool
	// unmask holds the security options that replace empty MaskedPaths and ReadonlyPaths.
	unmask []string
	// volumeOptions is set if the engine ignores the labels and options of volume mounts. Volumes are
	// then created by name, and mounted with these options.
	volumeOptions string
	// interimNetwork is set if a container cannot be created before its network. The container is then
	// created on this network, and moves to its own when it first starts.
	interimNetwork string
	// bridgeAlias is the name under which containers report the network that is listed as "bridge".
	bridgeAlias string
	// hidesFixedAddrs is true if the engine accepts fixed addresses on every network, but does not
	// report them.
	hidesFixedAddrs bool
	// copiesPerMount is true if an archive for a stopped container is extracted into a single file
	// system, so that volumes hide the files below them. Such an engine also creates a missing directory.
	copiesPerMount bool
	// loadsAllLayers is true if an image archive must include the layers that the engine already has.
	loadsAllLayers bool
	// ignoresConsoleSize is true if a command's terminal size must be set after the command has started.
	ignoresConsoleSize bool
	// bindsAsUser is true if the rootless engine can publish only the ports that its user can bind.
	bindsAsUser bool
	// restartUnit is the systemd unit that starts containers after a reboot, if no daemon does.
	restartUnit string
	// authFiles returns the files in which the engine's login command stores credentials, other than
	// Docker's config file.
	authFiles func() []string
}

var engines = map[string]traits{
	Docker: {command: Docker, product: "Docker Engine", daemon: "dockerd"},
	Podman: {
		command: Podman, product: "Podman", daemon: "podman",
		libpodInfo:         true,
		limitsCaps:         true,
		unmask:             []string{"unmask=ALL"},
		volumeOptions:      "nocopy,dev,suid,exec",
		interimNetwork:     "bridge",
		bridgeAlias:        "podman",
		hidesFixedAddrs:    true,
		copiesPerMount:     true,
		loadsAllLayers:     true,
		ignoresConsoleSize: true,
		bindsAsUser:        true,
		restartUnit:        "podman-restart.service",
		authFiles:          podmanAuthFiles,
	},
}
