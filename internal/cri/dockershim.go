package cri

import "github.com/kluster-project/kluster/internal/nodespec"

// dockershimSocket is where kubelets serve it unless told otherwise.
const dockershimSocket = "unix:///var/run/dockershim.sock"

// dockershim is Docker Engine with the CRI that kubelets had in themselves.
var dockershim = Runtime{
	Name:      "dockershim",
	Reports:   dockerd.Reports,
	Socket:    dockershimSocket,
	Units:     []string{"containerd.service", mirrorsUnit, "docker.service"},
	LogUnits:  []string{mirrorsUnit, "docker.service"},
	Configure: configureDockershim,
	Holds:     dockerd.Holds,
	Load:      dockerd.Load,
	Import:    dockerd.Import,
	Read:      dockerd.Read,
	Debug:     []string{"crictl", "--runtime-endpoint", dockershimSocket},
	StateDir:  dockerd.StateDir,
	Volumes:   dockerd.Volumes,
	Store:     dockerd.Store,
	Limits: append([]string{
		"crictl does not know its version of CRI, so that exported logs have no list of containers",
		"runtimes cannot be swapped: kluster node add brings nodes with another one",
	}, dockerd.Limits...),
	Last:        "v1.23",
	KubeletArgs: map[string]string{"container-runtime": "docker", "network-plugin": "cni"},
}

func configureDockershim(s Settings) ([]nodespec.File, error) {
	return append(engineFiles(s), crictlFile(dockershimSocket)), nil
}
