package cri

import (
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
)

const dockerdSocket = "unix:///run/cri-dockerd.sock"

// The systemd units of Docker Engine and cri-dockerd in a node.
const (
	DockerUnit    = "docker.service"
	CRIDockerUnit = "cri-docker.service"
)

// mirrorsUnit runs the proxy that forwards pulls to registry mirrors; see nodeagent/mirrors.
const mirrorsUnit = "kluster-mirrors.service"

// dockerd is Docker Engine with Mirantis' cri-dockerd adapter.
var dockerd = Runtime{
	Name:         CRIDockerd,
	ReportedName: "docker",
	Socket:       dockerdSocket,
	Products:     []string{CRIDockerd, Docker, Containerd},
	Supervisor:   containerdDaemon,
	// Docker Engine only supports mirrors for Docker Hub, so all its pulls go through a proxy.
	Units:            []string{"containerd.service", mirrorsUnit, DockerUnit, CRIDockerUnit},
	LogUnits:         []string{mirrorsUnit, DockerUnit, CRIDockerUnit},
	Configure:        configureDockerd,
	InventoryCommand: script("load/dockerd.sh"),
	LoadCommand:      []string{"kluster-node", "docker-load"},
	ImportCommand:    script("load/dockerd-import.sh"),
	ReadFunctions:    scriptText("read/dockerd.sh"),
	CrictlCommand:    []string{"crictl", "--runtime-endpoint", dockerdSocket},
	StateDir:         "/var/lib/docker",
	// Docker stores the state of its containers in containerd's directory.
	Volumes: []string{"/var/lib/docker", "/var/lib/containerd"},
	Store: Store{
		Fill:   scriptText("fill/dockerd.sh"),
		Parts:  []string{"overlay2", "image/overlay2"},
		Layers: "overlay2",
		Inner:  "diff",
		Copied: []string{"overlay2/l", "image/overlay2"},
	},
	// Disable WebSockets to the kubelet. cri-dockerd returns streaming URLs without a scheme, which
	// breaks exec, attach and port-forward over WebSockets.
	FeatureGates:     []Gate{{Name: "ExtendWebSocketsToKubelet", Value: false, Since: "v1.36"}},
	MountableSockets: []string{"/run/docker.sock", "/run/cri-dockerd.sock"},
	MountableDirs:    []string{"/run/docker", "/var/lib/docker", "/etc/docker"},
	ConfigLocations:  []string{"/etc/docker", "/etc/default/cri-docker", containerdConfig},
	Defaults: Defaults{
		Capabilities: dockerCapabilities, LowPorts: true, Ping: true, DeclaredVolumes: true, ShortNames: true,
		Marker: "/.dockerenv", LogFormat: "Docker's JSON format",
	},
	Limitations: []string{
		"all pods on a node use the same OCI runtime, regardless of RuntimeClass",
		"no image volumes, user namespaces, pod-level statistics or container events",
		"containers see the host's product name and UUID",
		"cAdvisor's metrics name no container",
	},
}

func configureDockerd(s Settings) ([]nodespec.File, error) {
	flags := ""
	if s.PauseImage != "" {
		flags = "--pod-infra-container-image=" + s.PauseImage
	}
	return append(engineFiles(s), textFile("/etc/default/cri-docker", "CRI_DOCKERD_FLAGS="+flags+"\n"), crictlFile(dockerdSocket)), nil
}

// engineFiles returns the configuration files for Docker Engine and its containerd. Both
// cri-dockerd and dockershim use these files.
func engineFiles(s Settings) []nodespec.File {
	runtimes := map[string]any{}
	for _, o := range s.allOCI() {
		runtimes[dockerRuntime(o)] = map[string]string{"path": o.binary(s.restricted())}
	}
	text := encode.Indented(map[string]any{
		"data-root": "/var/lib/docker", "storage-driver": "overlay2", "log-driver": "json-file",
		// The kubelet cannot rotate Docker's logs. These limits are the kubelet's defaults.
		"log-opts":   map[string]string{"max-size": "10m", "max-file": "5"},
		"exec-opts":  []string{"native.cgroupdriver=" + drivers[s.CgroupVersion]},
		"containerd": "/run/containerd/containerd.sock", "features": map[string]bool{"containerd-snapshotter": false},
		// CNI manages the pod network, so Docker must not create networks or iptables rules.
		"bridge": "none", "iptables": false, "ip6tables": false, "ip-masq": false, "userland-proxy": false,
		"live-restore": true, "max-concurrent-downloads": 3,
		// The OCI runtime names have a prefix because Docker reserves the name "runc".
		"default-runtime": dockerRuntime(s.defaultOCI()), "runtimes": runtimes,
	})
	return []nodespec.File{
		// This containerd only serves Docker, so disable its CRI plugins. All releases read version 2.
		textFile(containerdConfig, "version = 2\ndisabled_plugins = ['"+pluginImages+"', '"+pluginRuntime+"', '"+pluginGRPC+"']\n"),
		textFile("/etc/docker/daemon.json", string(text)+"\n"),
	}
}

func dockerRuntime(o OCI) string { return "kluster-" + o.Name }
