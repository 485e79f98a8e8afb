package cri

import (
	_ "embed" // of scripts

	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/nodespec"
)

const dockerdSocket = "unix:///run/cri-dockerd.sock"

//go:embed fill/dockerd.sh
var fillDockerd string

//go:embed read/dockerd.sh
var readDockerd string

//go:embed load/dockerd.sh
var holdsDockerd string

//go:embed load/dockerd-import.sh
var loadDockerd string

// mirrorsUnit is the proxy that asks mirrors of registries; see nodeagent/mirrors.
const mirrorsUnit = "kluster-mirrors.service"

// dockerd is Docker Engine with Mirantis' cri-dockerd before it.
var dockerd = Runtime{
	Name:    "cri-dockerd",
	Reports: "docker",
	Socket:  dockerdSocket,
	// Docker Engine can be told of mirrors of Docker Hub alone, so that all of its pulls
	// go through a proxy.
	Units:     []string{"containerd.service", mirrorsUnit, "docker.service", "cri-docker.service"},
	LogUnits:  []string{mirrorsUnit, "docker.service", "cri-docker.service"},
	Configure: configureDockerd,
	Holds:     script(holdsDockerd),
	Load:      []string{"kluster-node", "docker-load"},
	Import:    script(loadDockerd),
	Read:      readDockerd,
	Debug:     []string{"crictl", "--runtime-endpoint", dockerdSocket},
	StateDir:  "/var/lib/docker",
	// containerd keeps the state of Docker's containers.
	Volumes: []string{"/var/lib/docker", "/var/lib/containerd"},
	Store: Store{
		Fill:   fillDockerd,
		Parts:  []string{"overlay2", "image/overlay2"},
		Layers: "overlay2",
		Inner:  "diff",
		Copied: []string{"overlay2/l", "image/overlay2"},
	},
	// cri-dockerd names its streams without a scheme, which a kubelet that
	// speaks WebSocket to them needs: exec, attach and port-forward would fail.
	Gates: []Gate{{Name: "ExtendWebSocketsToKubelet", Value: false, Since: "v1.36"}},
	Limits: []string{
		"the OCI runtime is one for all pods of a node: no RuntimeClass picks another",
		"no image volumes, user namespaces, pod-level statistics or container events",
		"containers see the product name and UUID of the host",
	},
}

func configureDockerd(s Settings) ([]nodespec.File, error) {
	flags := ""
	if s.PauseImage != "" {
		flags = "--pod-infra-container-image=" + s.PauseImage
	}
	return append(engineFiles(s), textFile("/etc/default/cri-docker", "CRI_DOCKERD_FLAGS="+flags+"\n"), crictlFile(dockerdSocket)), nil
}

// engineFiles configure Docker Engine and its containerd, whoever speaks CRI for them.
func engineFiles(s Settings) []nodespec.File {
	runtimes := map[string]any{}
	for _, o := range s.allOCI() {
		runtimes[dockerRuntime(o)] = map[string]string{"path": s.program(o)}
	}
	text := encode.Indented(map[string]any{
		"data-root": "/var/lib/docker", "storage-driver": "overlay2", "log-driver": "json-file",
		"exec-opts":  []string{"native.cgroupdriver=" + drivers[s.CgroupVersion]},
		"containerd": "/run/containerd/containerd.sock", "features": map[string]bool{"containerd-snapshotter": false},
		// The pod network is CNI's: Docker must neither make networks nor rules.
		"bridge": "none", "iptables": false, "ip6tables": false, "ip-masq": false, "userland-proxy": false,
		"live-restore": true, "max-concurrent-downloads": 3,
		// Not by the name runc, which is Docker's own and cannot be given.
		"default-runtime": dockerRuntime(s.defaultOCI()), "runtimes": runtimes,
	})
	return []nodespec.File{
		// Docker's own containerd: no part of it speaks CRI.
		textFile(containerdConfig, "version = 3\ndisabled_plugins = ['"+pluginImages+"', '"+pluginRuntime+"', '"+pluginGRPC+"']\n"),
		textFile("/etc/docker/daemon.json", string(text)+"\n"),
	}
}

func dockerRuntime(o OCI) string { return "kluster-" + o.Name }
