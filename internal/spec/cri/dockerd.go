package cri

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	dockerdSocket    = "unix:///run/cri-dockerd.sock"
	dockerStorage    = "/var/lib/docker"
	dockerContainerd = "/run/containerd/containerd.sock"
)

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
	Patchable:        DockerConfig,
	InventoryCommand: script("load/dockerd.sh"),
	LoadCommand:      []string{"kluster-node", "docker-load"},
	ImportCommand:    script("load/dockerd-import.sh"),
	CheckCommand:     []string{"sh", "-c", "containerd config dump >/dev/null && dockerd --validate"},
	TagCommand:       []string{"docker", "tag"},
	ReadFunctions:    scriptText("read/dockerd.sh"),
	CrictlCommand:    []string{"crictl", "--runtime-endpoint", dockerdSocket},
	StateDir:         dockerStorage,
	// Docker stores the state of its containers in containerd's directory.
	Volumes: []string{"/var/lib/docker", "/var/lib/containerd"},
	Store: Store{
		Fill:   scriptText("fill/dockerd.sh"),
		Parts:  []string{"overlay2", "image/overlay2"},
		Layers: "overlay2",
		Inner:  "diff",
		Copied: []string{"overlay2/l", "image/overlay2"},
	},
	// Before 0.4.8, cri-dockerd returns streaming URLs without a scheme, which breaks exec, attach and
	// port-forward over WebSockets. The gate is off for all versions, so that any of them can replace another.
	FeatureGates:     []Gate{{Name: "ExtendWebSocketsToKubelet", Value: false, First: "v1.36", Last: "v1.37"}},
	MountableSockets: []string{"/run/docker.sock", "/run/cri-dockerd.sock"},
	MountableDirs:    []string{"/run/docker", "/var/lib/docker", "/etc/docker"},
	ConfigLocations:  []string{"/etc/docker", "/etc/default/cri-docker", containerdConfig},
	Marker:           "/.dockerenv",
	features: Features{
		Capabilities: dockerCapabilities, LowPorts: true, Ping: true, DeclaredVolumes: true, ShortNames: true,
		LogFormat: "Docker's JSON format", Mtab: true, KeepsImageNames: true,
		Limitations: []string{
			"all pods on a node use the same OCI runtime, regardless of RuntimeClass",
			"no image volumes, user namespaces, pod-level statistics or container events",
			"a container's memory limit cannot shrink in place",
			"containers see the host's product name and UUID",
			"cAdvisor's metrics name no container",
		},
	},
}

func configureDockerd(s Settings) ([]nodespec.File, error) {
	flags := ""
	if s.PauseImage != "" {
		flags = "--pod-infra-container-image=" + s.PauseImage
	}
	files, err := engineFiles(s)
	return append(files, textFile("/etc/default/cri-docker", "CRI_DOCKERD_FLAGS="+flags+"\n"), crictlFile(dockerdSocket)), err
}

// engineFiles returns the configuration files for Docker Engine and its containerd. Both
// cri-dockerd and dockershim use these files.
func engineFiles(s Settings) ([]nodespec.File, error) {
	daemon := daemonSettings(s)
	merge(daemon, s.Bridge.daemonSettings())
	for i, text := range s.Patches {
		if err := patchDaemon(daemon, text); err != nil {
			return nil, fmt.Errorf("reading runtime patch %d as JSON: %w", i+1, err)
		}
	}

	return []nodespec.File{
		// This containerd only serves Docker, so disable its CRI plugins. All releases read version 2.
		textFile(containerdConfig, "version = 2\ndisabled_plugins = ['"+pluginImages+"', '"+pluginRuntime+"', '"+pluginGRPC+"']\n"),
		textFile(DockerConfig.File, string(encode.Indented(daemon))+"\n"),
	}, nil
}

const cgroupDriverOption = "native.cgroupdriver="

func daemonSettings(s Settings) map[string]any {
	return map[string]any{
		"data-root": dockerStorage, "storage-driver": "overlay2", "log-driver": "json-file",
		// The kubelet cannot rotate Docker's logs. These limits are the kubelet's defaults.
		"log-opts":   map[string]any{"max-size": "10m", "max-file": "5"},
		"exec-opts":  []any{cgroupDriverOption + s.CgroupDriver},
		"containerd": dockerContainerd, "features": map[string]any{"containerd-snapshotter": false},
		"live-restore": true, "max-concurrent-downloads": 3,
		// Docker Engine 27 would set the policy of ip6tables' FORWARD chain to DROP. The IPv4 policy stays
		// ACCEPT, because the node has already turned on forwarding.
		"ip6tables": false,
		// The OCI runtime names have a prefix because Docker reserves the name "runc".
		"default-runtime": dockerRuntime(s.defaultOCI()), "runtimes": dockerRuntimes(s),
	}
}

// Bridge describes docker0 and the networks of "docker network create". Pods do not use them.
type Bridge struct {
	// Pool holds a /24 for each network.
	Pool netip.Prefix
	// MTU is that of the node's network, or 0 if it is unknown.
	MTU int
}

func (b Bridge) daemonSettings() map[string]any {
	if !b.Pool.IsValid() {
		return map[string]any{"bridge": "none", "iptables": false, "ip-masq": false, "userland-proxy": false}
	}

	// A pool, unlike "bip", also covers the other networks, and does not conflict with a patch.
	settings := map[string]any{"default-address-pools": []any{map[string]any{"base": b.Pool, "size": 24}}}
	if b.MTU > 0 && b.MTU < dockerMTU {
		settings["mtu"] = b.MTU
		settings["default-network-opts"] = map[string]any{
			"bridge": map[string]any{"com.docker.network.driver.mtu": fmt.Sprint(b.MTU)},
		}
	}
	return settings
}

// dockerMTU is Docker Engine's default, whatever the host's network has.
const dockerMTU = 1500

func patchDaemon(daemon map[string]any, text string) error {
	var patch map[string]any
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber() // a limit may be too large for a float64
	if err := decoder.Decode(&patch); err != nil {
		return err
	}

	// dockerd refuses the options of another log driver.
	if driver, _ := patch["log-driver"].(string); driver != "" && driver != daemon["log-driver"] {
		delete(daemon, "log-opts")
	}
	merge(daemon, patch)
	return nil
}

// DockerRuntimePrefix starts the name of each OCI runtime that kluster gives Docker Engine.
const DockerRuntimePrefix = "kluster-"

func dockerRuntime(o OCI) string { return DockerRuntimePrefix + o.Name }

func dockerRuntimes(s Settings) tomlTree {
	runtimes := tomlTree{}
	for _, o := range s.allOCI() {
		runtimes[dockerRuntime(o)] = tomlTree{"path": o.binary(s.restricted())}
	}
	return runtimes
}
