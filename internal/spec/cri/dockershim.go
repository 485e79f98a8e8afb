package cri

import "github.com/kluster-project/kluster/internal/spec/nodespec"

// dockershimSocket is the kubelet's default dockershim endpoint.
const dockershimSocket = "unix:///var/run/dockershim.sock"

// dockershim is Docker Engine with the CRI shim that was built into the kubelet.
var dockershim = Runtime{
	Name:             "dockershim",
	ReportedName:     dockerd.ReportedName,
	Socket:           dockershimSocket,
	Supervisor:       containerdDaemon,
	Units:            []string{"containerd.service", mirrorsUnit, "docker.service"},
	LogUnits:         []string{mirrorsUnit, "docker.service"},
	Configure:        configureDockershim,
	Patchable:        DockerConfig,
	InventoryCommand: dockerd.InventoryCommand,
	LoadCommand:      dockerd.LoadCommand,
	ImportCommand:    dockerd.ImportCommand,
	ReadFunctions:    dockerd.ReadFunctions,
	CrictlCommand:    []string{"crictl", "--runtime-endpoint", dockershimSocket},
	StateDir:         dockerd.StateDir,
	Volumes:          dockerd.Volumes,
	Store:            dockerd.Store,
	features: Features{Limitations: append([]string{
		"exported logs have no container list, because crictl does not support this CRI version",
		"a node's runtime cannot be swapped, so use kluster node add to add nodes with another runtime",
	}, dockerd.features.Limitations...)},
	LastKubernetes: "v1.23",
	KubeletArgs:    map[string]string{"container-runtime": "docker", "network-plugin": "cni"},
}

func configureDockershim(s Settings) ([]nodespec.File, error) {
	files, err := engineFiles(s)
	return append(files, crictlFile(dockershimSocket)), err
}
