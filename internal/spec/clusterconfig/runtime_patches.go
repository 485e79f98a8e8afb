package clusterconfig

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v4"
	kubeyaml "sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/suggest"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// WithRuntimePatches returns a node's boot configuration with the patches for all container runtimes: the
// cluster's, and then the node's.
func (c *Cluster) WithRuntimePatches(conf nodespec.Node, n Node) nodespec.Node {
	conf.RuntimePatches = slices.Concat(c.Patches.Containerd, n.Patches.Containerd)
	conf.RuntimePatchSources = slices.Concat(c.Patches.ContainerdSources, n.Patches.ContainerdSources)
	conf.RuntimeJSONPatches = slices.Concat(c.Patches.ContainerdJSON6902, n.Patches.ContainerdJSON6902)
	conf.DockerPatches = slices.Concat(c.Patches.Docker, n.Patches.Docker)
	conf.CRIOPatches = slices.Concat(c.Patches.CRIO, n.Patches.CRIO)
	return conf
}

const removeSetting = "remove the setting"

// dockerKeys lists the settings of daemon.json up to Docker Engine 29.
var dockerKeys = strings.Fields(`
	allow-direct-routing allow-nondistributable-artifacts api-cors-header authorization-plugins bip bip6 bridge
	bridge-accept-fwmark builder cdi-spec-dirs cgroup-parent containerd containerd-namespace
	containerd-plugin-namespace containerd-plugins-namespace cpu-rt-period cpu-rt-runtime cri-containerd data-root
	debug default-address-pools default-cgroupns-mode default-gateway default-gateway-v6 default-ipc-mode
	default-network-opts default-runtime default-shm-size default-stop-timeout default-ulimits dns dns-opts
	dns-search exec-opts exec-root experimental features firewall-backend fixed-cidr fixed-cidr-v6 group
	host-gateway-ip host-gateway-ips hosts http-proxy https-proxy icc init init-path insecure-registries ip
	ip-forward ip-forward-no-drop ip-masq ip6tables iptables ipv6 labels live-restore log-driver log-format
	log-level log-opts max-concurrent-downloads max-concurrent-uploads max-download-attempts metrics-addr
	min-api-version mtu network-control-plane-mtu network-diagnostic-port no-new-privileges no-proxy
	node-generic-resources nri-opts oom-score-adjust pidfile proxies raw-logs registry-mirrors resolv-conf rootless
	runtimes seccomp-profile selinux-enabled shutdown-timeout storage-driver storage-opts
	swarm-default-advertise-addr swarm-raft-election-tick swarm-raft-heartbeat-tick tls tlscacert tlscert tlskey
	tlsverify userland-proxy userland-proxy-path userns-remap`)

// dockerPatches validates a patch for daemon.json, and converts it to JSON.
func dockerPatches(t patchText, p *problems) []string {
	root := singleMapping(t, p)
	if root == nil {
		return nil
	}

	var patch table
	text, err := kubeyaml.YAMLToJSON([]byte(encodeYAML(root)))
	if err == nil {
		err = json.Unmarshal(text, &patch)
	}
	if err != nil {
		p.add(t.field, "", "invalid patch: %v", err)
		return nil
	}

	if err := cri.DockerConfig.CheckFixed(patch); err != nil {
		p.add(t.field, removeSetting, "%v", err)
	}
	checkDockerKeys(patch, t.field, p)
	checkDockerValues(patch, t.field, p)
	return []string{string(text)}
}

// singleMapping returns nil for a patch that is empty or invalid.
func singleMapping(t patchText, p *problems) *yaml.Node {
	roots, err := p.budget.parseYAML([]byte(t.text))
	switch {
	case err != nil:
		p.add(t.field, "", "invalid patch: %v", err)
	case len(roots) == 1 && roots[0].Kind == yaml.MappingNode:
		return roots[0]
	case len(roots) > 0:
		p.add(t.field, "", "must be a single mapping")
	}
	return nil
}

// checkDockerKeys refuses only typos, because a newer Docker Engine has more settings. The node's dockerd
// checks the others.
func checkDockerKeys(patch table, field string, p *problems) {
	for _, key := range slices.Sorted(maps.Keys(patch)) {
		if near := suggest.Nearest(key, dockerKeys); near != "" && near != key {
			p.add(field, nearest(key, dockerKeys), "unknown setting %s in daemon.json", quote(key))
		}
	}
}

func checkDockerValues(patch table, field string, p *problems) {
	options, _ := patch["log-opts"].(table)
	for _, key := range slices.Sorted(maps.Keys(options)) {
		if _, isText := options[key].(string); !isText && options[key] != nil {
			p.add(field, "put the value in quotes", "%s in log-opts must be a string", quote(key))
		}
	}

	isSocket := func(host any) bool {
		return host == "unix:///var/run/docker.sock" || host == "unix:///run/docker.sock" || host == "unix://"
	}
	if hosts, _ := patch["hosts"].([]any); len(hosts) > 0 && !slices.ContainsFunc(hosts, isSocket) {
		p.add(field, "add unix:///var/run/docker.sock", "hosts must include the socket that the kubelet needs")
	}
}

// crioPatches validates TOML patches for crio.conf.
func crioPatches(texts []patchText, p *problems) []string {
	var patches []string
	for _, t := range texts {
		patch, err := parseTOML(t.text, p)
		if err != nil {
			p.add(t.field, "", "%v", err)
			continue
		}

		if err := cri.CRIOConfig.CheckFixed(patch); err != nil {
			p.add(t.field, removeSetting, "%v", err)
		}
		checkCRIOTables(patch, t.field, p)
		patches = append(patches, t.text)
	}
	return patches
}

var crioTables = []string{"api", "checkpoint_restore", "image", "metrics", "network", "nri", "runtime", "stats", "tracing"}

// checkCRIOTables finds settings in the wrong place, which CRI-O would ignore silently.
func checkCRIOTables(patch table, field string, p *problems) {
	for _, key := range slices.Sorted(maps.Keys(patch)) {
		if key != "crio" {
			p.add(field, "put the settings in a table such as [crio.runtime]", "unknown key %s in crio.conf", quote(key))
		}
	}

	crio, _ := patch["crio"].(table)
	for _, key := range slices.Sorted(maps.Keys(crio)) {
		_, isTable := crio[key].(table)
		if near := suggest.Nearest(key, crioTables); isTable && near != "" && near != key {
			p.add(field, nearest(key, crioTables), "unknown table %s in [crio]", quote(key))
		}
	}
}
