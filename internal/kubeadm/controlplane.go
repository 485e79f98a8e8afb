package kubeadm

import (
	"fmt"
	"net"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/nodespec"
)

// etcdPeerPort is where etcd's members talk to each other.
const etcdPeerPort = 2380

// etcdLogs is where the log of etcd's static pod appears when the kubelet is about
// to start it.
const etcdLogs = "/var/log/pods/kube-system_etcd-*"

// Phases of "kubeadm init" that are skipped, and why.
var (
	skipAlways = []string{
		"preflight",         // the host was checked; images are in the node
		"etcd",              // done before, so that etcd starts ahead of what needs it
		"kubelet-finalize",  // the kubelet has its rotatable certificate already
		"upload-certs",      // every control plane has its files already
		"show-join-command", // nobody reads it
	}
	// skipOthers are done once per cluster, on the first control plane.
	skipOthers = []string{"upload-config", "bootstrap-token", "addon"}
	// lastPhases are done once per cluster at the very end, after the add-ons: the
	// bootstrap token waits for a namespace that an API server takes a while to
	// make. (Add-ons that are skipped are noted as disabled in the cluster.)
	lastPhases = [][]string{{"bootstrap-token", "--skip-token-print"}}
	// dnsPhases are those without which no pod resolves a name.
	dnsPhases = []string{"addon", "addon/all", "addon/coredns", "addon/kube-proxy"}
)

// dnsPatch has cluster DNS probed every second. Kubelets that have just started put the first
// probe off by up to a probe's period, which is ten seconds otherwise.
var dnsPatch = nodespec.File{
	Path: "/etc/kluster/patches/corednsdeployment+strategic.yaml", Mode: 0o644,
	Data: []byte("spec: {template: {spec: {containers: [{name: coredns, readinessProbe: {periodSeconds: 1}}]}}}\n"),
}

// controlPlane adds kubeadm's configuration and command lines, and unless
// kubeadm must do that itself the kubelet's files. The kubelet then starts with
// the node, and each static pod as soon as its manifest is there.
func (r *renderer) controlPlane(out *Node, reg object, first bool) {
	conf, skip := initFrom(reg, first), slices.Clone(skipAlways)
	if !first {
		skip = append(skip, skipOthers...)
	}
	// Patches that lie in the node are kubeadm's to apply.
	kubelet := reg["patches"] == nil
	if kubelet {
		out.Files = append(out.Files, r.kubeletFiles(reg, true)...)
		skip = append(skip, "kubelet-start")
	}
	if first && kubelet && r.tuned() {
		conf["patches"] = object{"directory": path.Dir(dnsPatch.Path)}
		out.Files = append(out.Files, dnsPatch)
	}
	// The command line's list replaces the configuration's.
	user := takeSkipped(conf)
	skip = append(skip, user...)
	config, phases := ConfigFile, lastPhases
	if r.in.Restored {
		skip = append(skip, "addon") // they are there, with what the user has changed
	}
	alone := len(r.controls) == 1 && r.tuned()
	if alone || r.in.Restored {
		// What the cluster keeps of its configuration is for joins and upgrades.
		phases = append([][]string{{"upload-config", "all"}}, phases...)
	}
	if alone {
		config = AloneConfigFile
		out.Files = append(out.Files, r.configFile(AloneConfigFile, conf, r.withoutElection()))
	}
	out.WithoutDNS = first && slices.ContainsFunc(user, func(phase string) bool { return slices.Contains(dnsPhases, phase) })
	var last [][]string
	for _, phase := range phases {
		// One that the user wants in part is left to the command that knows.
		if inPart := func(s string) bool { return strings.HasPrefix(s, phase[0]) }; first && !slices.ContainsFunc(user, inPart) {
			skip = append(skip, phase[0])
			last = append(last, phaseCommand(ConfigFile, phase...))
		}
	}
	out.Files = append(append(out.Files, r.configFile(ConfigFile, conf, r.cluster)), r.policyFiles()...)
	etcd := ConfigFile
	if len(r.controls) > 1 {
		etcd = EtcdConfigFile
		out.Files = append(out.Files, r.configFile(EtcdConfigFile, conf, r.withEtcdMembers()))
	}
	if r.proxy == nil && r.release.api == v1beta3 {
		skip = append(skip, "addon/kube-proxy") // its configuration cannot say so
	}
	skip = r.release.named(skip)
	slices.Sort(skip)
	all := []string{
		"kubeadm", "init", "--config", config, "--skip-token-print", "--skip-phases=" + strings.Join(slices.Compact(skip), ","),
	}
	out.Commands = append(r.starts(child(conf, "localAPIEndpoint"), etcd, kubelet), all)
	out.Commands = append(out.Commands, last...)
	if !first {
		// Every control plane may need it while it comes up; a real join leaves none.
		out.Commands = append(out.Commands, []string{"rm", "-f", superAdminConf})
	}
}

// starts are the command lines before the one that does all that is left. With a
// kubelet that runs they start each program as late as nobody waits for it, and so
// with the machine to those before it: an API server that does not find etcd tries
// again after a second, and until it serves no controller manager can do anything.
func (r *renderer) starts(endpoint object, etcdConfig string, kubelet bool) [][]string {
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

// phaseCommand is the command line of one phase of kubeadm init.
func phaseCommand(config string, names ...string) []string {
	return slices.Concat([]string{"kubeadm", "init", "phase"}, names, []string{"--config", config})
}

// takeSkipped takes the user's skipped phases out of an InitConfiguration.
func takeSkipped(conf object) []string {
	var names []string
	list, _ := conf["skipPhases"].([]any)
	for _, p := range list {
		names = append(names, fmt.Sprint(p))
	}
	delete(conf, "skipPhases")
	return names
}

// initFrom gives the InitConfiguration that does to a control plane what reg
// would: its own, or what a JoinConfiguration says.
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

// withEtcdMembers is ClusterConfiguration with every member of etcd in its flags.
func (r *renderer) withEtcdMembers() object {
	doc := clone(r.cluster)
	local := ensure(ensure(doc, "etcd"), "local")
	setArg(local, "initial-cluster", r.etcdMembers())
	setArg(local, "initial-cluster-token", r.in.EtcdToken)
	return doc
}

func (r *renderer) etcdMembers() string {
	var members []string
	for _, n := range r.controls {
		members = append(members, n.Name+"="+r.etcdPeer(n.Name))
	}
	return strings.Join(members, ",")
}

func (r *renderer) etcdPeer(node string) string {
	return "https://" + netip.AddrPortFrom(r.in.Addrs[node][0], etcdPeerPort).String()
}

// LeaderElection is the flag of a controller manager and a scheduler that take turns with
// others.
const LeaderElection = "leader-elect"

// withoutElection is ClusterConfiguration for the only control plane. An election has its
// controller manager and scheduler end when they cannot renew their lease within ten
// seconds, as on a slow machine, and has those that start again wait for the old lease.
// Whoever adds a control plane turns it on.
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
