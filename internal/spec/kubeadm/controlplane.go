package kubeadm

import (
	"fmt"
	"net"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// EtcdPeerPort is the port on which etcd members talk to each other.
const EtcdPeerPort = 2380

// etcdLogs matches etcd's pod log directory. The kubelet creates it just before starting etcd.
const etcdLogs = "/var/log/pods/kube-system_etcd-*"

// Phases of "kubeadm init" that are skipped, and why.
var (
	skipAlways = []string{
		"preflight",         // kluster checked the host, and images are preloaded
		"etcd",              // run earlier, so that etcd starts before its clients
		"kubelet-finalize",  // the kubelet already has a rotatable certificate
		"upload-certs",      // every control plane node already has the certificates
		"show-join-command", // the output is unused
	}
	// skipOthers lists the phases that run only on the first control plane node. The other nodes
	// skip them.
	skipOthers = []string{"upload-config", "bootstrap-token", "addon"}
	// lastPhases are postponed until "kubeadm init" is done on the first node. bootstrap-token waits
	// for a namespace, which would delay the addon phase that follows it. The addon phase must stay
	// in "kubeadm init", or kubeadm records the add-ons as disabled.
	lastPhases = [][]string{{"bootstrap-token", "--skip-token-print"}}
	// dnsPhases are the phases that cluster DNS depends on.
	dnsPhases = []string{"addon", "addon/all", "addon/coredns", "addon/kube-proxy"}
)

// dnsPatch shortens the period of the CoreDNS readiness probe from ten seconds to one. This speeds
// up startup, because a newly started kubelet delays the first probe by up to one period.
var dnsPatch = nodespec.File{
	Path: "/etc/kluster/patches/corednsdeployment+strategic.yaml", Mode: 0o644,
	Data: []byte("spec: {template: {spec: {containers: [{name: coredns, readinessProbe: {periodSeconds: 1}}]}}}\n"),
}

// controlPlane renders a control plane node's kubeadm configuration and commands. If possible, it
// also renders the kubelet's configuration, so that the kubelet can start at boot and run each
// static pod as soon as its manifest exists.
func (r *renderer) controlPlane(out *Node, reg object, first bool) {
	conf, skip := initFrom(reg, first), slices.Clone(skipAlways)
	if !first {
		skip = append(skip, skipOthers...)
	}
	// If the user set a kubeadm patch directory, let kubeadm write and patch the kubelet's files.
	kubelet := reg["patches"] == nil
	if kubelet {
		out.Files = append(out.Files, r.kubeletFiles(reg, true)...)
		skip = append(skip, "kubelet-start")
	}
	if first && kubelet && r.tuned() {
		conf["patches"] = object{"directory": path.Dir(dnsPatch.Path)}
		out.Files = append(out.Files, dnsPatch)
	}
	// The --skip-phases flag overrides skipPhases in the configuration, so merge the two lists.
	user := takeSkipped(conf)
	skip = append(skip, user...)
	config, phases := ConfigFile, lastPhases
	if r.in.Restored {
		skip = append(skip, "addon") // the snapshot has the add-ons, including the user's changes
	}
	alone := len(r.controlPlanes) == 1 && r.tuned()
	if alone || r.in.Restored {
		// Upload the unmodified ConfigFile to the cluster, for later joins and upgrades.
		phases = append([][]string{{"upload-config", "all"}}, phases...)
	}
	if alone {
		config = AloneConfigFile
		out.Files = append(out.Files, r.configFile(AloneConfigFile, conf, r.withoutElection()))
	}
	out.WithoutDNS = first && slices.ContainsFunc(user, func(phase string) bool { return slices.Contains(dnsPhases, phase) })
	var last [][]string
	for _, phase := range phases {
		// Postpone the phase until "kubeadm init" is done, unless the user skips any part of it.
		if inPart := func(s string) bool { return strings.HasPrefix(s, phase[0]) }; first && !slices.ContainsFunc(user, inPart) {
			skip = append(skip, phase[0])
			last = append(last, phaseCommand(ConfigFile, phase...))
		}
	}
	out.Files = append(append(out.Files, r.configFile(ConfigFile, conf, r.cluster)), r.policyFiles()...)
	etcd := ConfigFile
	if len(r.controlPlanes) > 1 {
		etcd = EtcdConfigFile
		out.Files = append(out.Files, r.configFile(EtcdConfigFile, conf, r.withEtcdMembers()))
	}
	if r.proxy == nil && r.release.api == v1beta3 {
		skip = append(skip, "addon/kube-proxy") // v1beta3 has no field to disable it
	}
	skip = r.release.named(skip)
	slices.Sort(skip)
	all := []string{
		"kubeadm", "init", "--config", config, "--skip-token-print", "--skip-phases=" + strings.Join(slices.Compact(skip), ","),
	}
	out.Commands = append(r.startCommands(child(conf, "localAPIEndpoint"), etcd, kubelet), all)
	out.Commands = append(out.Commands, last...)
	if !first {
		// Remove super-admin.conf after startup, to match a node set up by "kubeadm join".
		out.Commands = append(out.Commands, []string{"rm", "-f", superAdminConf})
	}
}

// startCommands returns the commands that run before the main "kubeadm init". If the kubelet is
// already running, they start etcd first and kube-apiserver second. Starting both at once would
// only cause CPU contention, because kube-apiserver has to wait for etcd anyway.
func (r *renderer) startCommands(endpoint object, etcdConfig string, kubelet bool) [][]string {
	commands := [][]string{phaseCommand(ConfigFile, "certs", "all")}
	if child(r.cluster, "etcd")["external"] == nil {
		commands = append(commands, phaseCommand(etcdConfig, "etcd", "local"))
		if kubelet {
			commands = append(commands, []string{"kluster-node", "await", "file", etcdLogs})
		}
	}
	if !kubelet {
		return commands
	}
	address := net.JoinHostPort(str(endpoint, "advertiseAddress"), fmt.Sprint(endpoint["bindPort"]))
	return append(commands, phaseCommand(ConfigFile, "control-plane", "apiserver"), []string{"kluster-node", "await", "tls", address})
}

// phaseCommand returns the command line for one phase of "kubeadm init".
func phaseCommand(config string, names ...string) []string {
	return slices.Concat([]string{"kubeadm", "init", "phase"}, names, []string{"--config", config})
}

// takeSkipped removes the skipPhases field from an InitConfiguration and returns the field's value.
func takeSkipped(conf object) []string {
	var names []string
	list, _ := conf["skipPhases"].([]any)
	for _, p := range list {
		names = append(names, fmt.Sprint(p))
	}
	delete(conf, "skipPhases")
	return names
}

// initFrom returns the InitConfiguration for a control plane node. It copies the first node's
// InitConfiguration, or converts any other node's JoinConfiguration.
func initFrom(reg object, first bool) object {
	if first {
		return clone(reg)
	}
	conf := object{"localAPIEndpoint": child(child(reg, "controlPlane"), "localAPIEndpoint")}
	for _, key := range []string{"nodeRegistration", "patches", "timeouts", "skipPhases"} {
		if v, ok := reg[key]; ok {
			conf[key] = v
		}
	}
	return clone(conf)
}

// withEtcdMembers returns the ClusterConfiguration with all etcd members in initial-cluster.
func (r *renderer) withEtcdMembers() object {
	doc := clone(r.cluster)
	local := ensure(ensure(doc, "etcd"), "local")
	setArg(local, "initial-cluster", r.etcdMembers())
	setArg(local, "initial-cluster-token", r.in.EtcdToken)
	return doc
}

func (r *renderer) etcdMembers() string {
	var members []string
	for _, n := range r.controlPlanes {
		members = append(members, n.Name+"="+r.etcdPeer(n.Name))
	}
	return strings.Join(members, ",")
}

func (r *renderer) etcdPeer(node string) string {
	return "https://" + netip.AddrPortFrom(r.in.Addrs[node][0], EtcdPeerPort).String()
}

// LeaderElection is the flag that controls leader election in the controller manager and the
// scheduler.
const LeaderElection = "leader-elect"

// withoutElection returns the ClusterConfiguration with leader election disabled, for a cluster
// with one control plane node. Leader election makes the controller manager and the scheduler exit
// if a slow host delays their lease renewal by ten seconds. After restarting, they must wait for
// the old lease to expire. Adding a control plane node enables leader election again.
func (r *renderer) withoutElection() object {
	doc := clone(r.cluster)
	for _, name := range []string{"controllerManager", "scheduler"} {
		component := ensure(doc, name)
		args, _ := argsOf(component["extraArgs"])
		if _, set := valueOf(args, LeaderElection); !set {
			setArg(component, LeaderElection, "false")
		}
	}
	return doc
}

func (r *renderer) configFile(path string, conf, cluster object) nodespec.File {
	docs := []object{r.document(initKind, conf), r.document(clusterKind, cluster), headed(kubeletKind, r.kubelet)}
	if r.proxy != nil {
		docs = append(docs, headed(proxyKind, r.proxy))
	}
	return nodespec.File{Path: path, Mode: 0o600, Data: encode(docs...)}
}
