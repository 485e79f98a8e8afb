package kubeadm

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const featureGates = "feature-gates"

// components are the control plane components whose flags are set in ClusterConfiguration.
var components = []string{"apiServer", "controllerManager", "scheduler"}

// noFsync is the flag that reduces the disk I/O of an ephemeral cluster.
//
// etcd's data stays on the node's volume. Writes still reach the page cache before they are
// acknowledged, so killing a node loses nothing; only a host crash does. A tmpfs would use memory
// and lose the data when the container stops.
const noFsync = "unsafe-no-fsync" // supported by etcd 3.5 and 3.6

func (r *renderer) clusterConfiguration() object {
	c := r.in.Cluster
	doc := object{
		"clusterName":          c.Name,
		"kubernetesVersion":    c.KubernetesVersion,
		"controlPlaneEndpoint": fmt.Sprintf("%s:%d", r.in.APIHost, nodespec.APIPort),
		"networking": object{
			"podSubnet":     joined(c.Networking.PodSubnets),
			"serviceSubnet": joined(c.Networking.ServiceSubnets),
			"dnsDomain":     "cluster.local",
		},
	}
	r.tune(doc, clusterTuning)
	if r.release.gates != nil {
		doc["featureGates"] = clone(r.release.gates)
	}
	for _, name := range components {
		// Always set extraArgs, so that JSON 6902 patches can add to it.
		var args []arg
		if r.tuned() || c.Hardened {
			args = securityArgs[name]
		}
		if r.tuned() {
			args = slices.Concat(speedArgs[name], args)
		}
		if c.Hardened {
			args = override(args, hardenedArgs[name])
		}
		ensure(doc, name)["extraArgs"] = argList(args)
		if len(c.FeatureGates) > 0 {
			setArg(child(doc, name), featureGates, JoinPairs(c.FeatureGates))
		}
	}
	if c.Ephemeral {
		setArg(ensure(ensure(doc, "etcd"), "local"), noFsync, "true")
	}
	child(doc, "apiServer")["certSANs"] = r.sans()
	if len(c.RuntimeConfig) > 0 {
		setArg(child(doc, "apiServer"), "runtime-config", JoinPairs(c.RuntimeConfig))
	}
	if c.Networking.KubeProxyMode == "none" {
		// kubeadm stores this setting in the cluster, so upgrades also leave kube-proxy disabled.
		doc["proxy"] = object{"disabled": true}
	}
	return doc
}

// restoreRequired restores required ClusterConfiguration settings that a patch may have removed,
// and drops empty fields.
func (r *renderer) restoreRequired(doc object) {
	api := ensure(doc, "apiServer")
	sans, _ := api["certSANs"].([]any)
	for _, s := range r.sans() {
		if !slices.Contains(sans, any(s)) {
			sans = append(sans, s)
		}
	}
	api["certSANs"] = sans
	if r.release.authentication != "" {
		resolveAuthentication(api)
		r.enableAnonymousGate(api)
	}
	addAPIServerVolumes(api)
	if etcd := child(doc, "etcd"); r.in.Cluster.Ephemeral && etcd["external"] != nil {
		// Remove the local etcd section, which kluster added for the fsync flag. kubeadm rejects a
		// configuration with both local and external etcd.
		delete(etcd, "local")
	}
	for _, name := range components {
		c := child(doc, name)
		if args, ok := argsOf(c["extraArgs"]); ok && len(args) == 0 {
			delete(c, "extraArgs")
		}
		if len(c) == 0 {
			delete(doc, name)
		}
	}
}

func (r *renderer) sans() []string {
	sans := []string{"localhost", "127.0.0.1"}
	if r.in.Cluster.Networking.IPFamily != "ipv4" {
		sans = append(sans, "::1")
	}
	for _, s := range r.in.SANs {
		if !slices.Contains(sans, s) {
			sans = append(sans, s)
		}
	}
	return sans
}

func (r *renderer) kubeletConfiguration() object {
	doc := object{
		"cgroupDriver": "systemd",
		"cgroupRoot":   "/kubelet",
		"failSwapOn":   false,
		// The disk is shared with the host, so its usage must not trigger eviction or image GC.
		"imageGCHighThresholdPercent": 100,
		"evictionHard": object{
			"imagefs.available": "0%", "imagefs.inodesFree": "0%",
			"nodefs.available": "0%", "nodefs.inodesFree": "0%",
		},
	}
	r.tune(doc, kubeletTuning)
	if r.in.CgroupVersion == 1 {
		doc["cgroupDriver"] = "cgroupfs"
	}
	if r.in.CgroupVersion != 2 {
		doc["failCgroupV1"] = false
	}
	if r.in.RestrictOOM {
		doc["oomScoreAdj"] = 0 // setting the default (-999) would fail, and the kubelet would retry for 0.2 s
	}
	if r.in.Cluster.Hardened {
		maps.Copy(doc, hardenedKubelet)
	}
	if g := r.in.Cluster.FeatureGates; len(g) > 0 {
		doc["featureGates"] = g
	}
	return r.release.known(doc)
}

func (r *renderer) proxyConfiguration() object {
	// nf_conntrack_max is a host-wide setting that nodes must not change.
	conntrack := object{"maxPerCore": 0}
	if r.in.Rootless {
		conntrack["tcpEstablishedTimeout"], conntrack["tcpCloseWaitTimeout"] = "0s", "0s"
	}
	doc := object{"mode": r.in.Cluster.Networking.KubeProxyMode, "conntrack": conntrack}
	if g := r.in.Cluster.FeatureGates; len(g) > 0 {
		doc["featureGates"] = g
	}
	return doc
}

// registration renders the InitConfiguration of the first node, or the JoinConfiguration of any
// other node.
func (r *renderer) registration(n clusterconfig.Node, first bool, own patches) (object, error) {
	k := joinKind
	if first {
		k = initKind
	}
	doc, err := r.patched(k, r.baseRegistration(n, k), own)
	if err != nil {
		return nil, err
	}
	if name := str(child(doc, "nodeRegistration"), "name"); name != n.Name {
		return nil, fmt.Errorf("a %s patch sets nodeRegistration.name to %q, but the node name must match its container name; remove that field", k, name)
	}
	return doc, nil
}

// baseRegistration returns a node's InitConfiguration or JoinConfiguration without patches.
func (r *renderer) baseRegistration(n clusterconfig.Node, k kind) object {
	args := []arg{{"node-ip", r.nodeIP(n.Name)}}
	if id := r.in.ProviderIDs[n.Name]; id != "" {
		args = append(args, arg{"provider-id", id})
	}
	if len(r.dropIns) > 0 {
		args = append(args, arg{"config-dir", DropInDir})
	}
	reg := object{
		"name": n.Name, "criSocket": r.in.Runtimes[n.Name].Socket,
		"taints": taintList(n.Taints), "kubeletExtraArgs": argList(args),
	}
	endpoint := object{"advertiseAddress": r.in.Addrs[n.Name][0].String(), "bindPort": nodespec.APIServerPort}
	doc := object{"nodeRegistration": reg}
	switch {
	case k == initKind:
		doc["localAPIEndpoint"] = endpoint
		r.tune(doc, initTuning)
	case n.Role == nodespec.RoleControlPlane:
		doc["controlPlane"] = object{"localAPIEndpoint": endpoint}
	}
	r.tune(doc, registrationTuning)
	return doc
}

// nodeIP returns the value of the kubelet's --node-ip flag. In a dual-stack cluster, the value has
// an address of each IP family.
func (r *renderer) nodeIP(node string) string {
	addrs := r.in.Addrs[node]
	if r.in.Cluster.Networking.IPFamily != "dual" {
		addrs = addrs[:1]
	}
	return joined(addrs)
}

func taintList(taints []clusterconfig.Taint) []any {
	list := []any{} // null would make kubeadm apply its default taints
	for _, t := range taints {
		o := object{"key": t.Key, "effect": t.Effect}
		if t.Value != "" {
			o["value"] = t.Value
		}
		list = append(list, o)
	}
	return list
}

func joined[T fmt.Stringer](all []T) string {
	var texts []string
	for _, one := range all {
		texts = append(texts, one.String())
	}
	return strings.Join(texts, ",")
}
