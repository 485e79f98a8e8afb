package runtimes_test

import (
	"fmt"
	"path"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// migration is a swap, with the workloads that broke when somebody did it, and some that did not.
type migration struct {
	title string
	from  string
	to    way
	// setup configures the nodes of both the old and the new runtime; see configureNodes.
	setup string
	// flags are further flags of the swap.
	flags []string
	rows  []breakage
}

// breakage is a workload from a public report.
type breakage struct {
	name, source string
	script       string
	// probe is a script that succeeds in the pod if it works. By default, the pod only has to run.
	probe string
	// image returns the image, if it is not the loaded one that has busybox and testdata/legacy.
	image func(*company) string
	edit  func(*corev1.PodSpec)
	// isCronJob makes the swap see a CronJob that only has to start.
	isCronJob bool
	// breaks is what a new cluster on the target runtime shows.
	breaks bool
	// explanation is a part of what the verdict must say about the cause.
	explanation string
	// suspect is a part of every possible cause that the verdict may give. It defaults to explanation.
	suspect string
	// difference is a part of the true cause, which the verdict can only list because no log line names it.
	difference string
	// needsCheck is true if only its own test can see that it breaks.
	needsCheck bool
	// warns is true if it is healthy, but has a risk that no measurement can rule out.
	warns bool
}

const (
	idle             = "sleep 3600"
	containerdSocket = "/run/containerd/containerd.sock"

	isDockerLog      = `case $(tail -qn 1 /var/log/containers/talker-*.log | tail -n 1) in "{"*) ;; *) false ;; esac`
	parsesDockerLogs = `while sleep 2; do
		line=$(tail -qn 1 /var/log/containers/talker-*.log | tail -n 1)
		case $line in "" | "{"*) ;; *) echo "[warn]: pattern not matched: \"$line\"" ;; esac
	done`
	needsOpenFiles = `[ "$(ulimit -n)" -ge 4096 ] || { echo "accept: Too many open files"; exit 1; }; sleep 3600`
	needsDockerenv = `[ -e /.dockerenv ] && at=0.0.0.0 || at=127.0.0.1; exec httpd -f -p $at:8080`
	findsItsID     = `grep -qE '/containers/[0-9a-f]{64}/hostname' /proc/self/mountinfo`
	needsItsID     = findsItsID + ` && exec sleep 3600
		for i in $(seq 12); do echo "ERROR cannot find the container ID"; sleep 5; done; exit 1`
	needsMtab = `grep -qs ' /proc ' /etc/mtab || { echo "cannot create /config/config.json: Read-only file system"; exit 1; }; sleep 3600`
	// PAM refuses root a session without AUDIT_WRITE, which is bit 29.
	needsAudit = `[ $((0x$(awk '/^CapEff/ {print $2}' /proc/self/status) >> 29 & 1)) = 1 ] || { echo "su: System error"; exit 1; }
		exec httpd -f -p 8080`
	findsDockerLogs = `ls /var/lib/docker/containers/*/*-json.log`
	startsSlowly    = `for i in 1 2 3 4; do echo "WARN the cache is cold, and loading failed; retrying"; sleep 5; done; exec httpd -f -p 8080`
	needsSidecar    = `until nc 127.0.0.1 15001 </dev/null; do echo "ERROR the proxy is not up"; sleep 2; done; exec httpd -f -p 8080`
	needsConfigPath = `/crictl --runtime-endpoint unix:///data info | grep -q '"configPath": "/' && exec sleep 3600
		echo "FATAL the runtime has no registry config path"; exit 1`
)

// These setups restart containerd with the user's edits.
const (
	addHandlers = `cat >>/etc/containerd/config.toml <<EOF
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.old]
runtime_type = "io.containerd.runc.v1"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.own]
runtime_type = "io.containerd.runc.v2"
EOF
	systemctl restart containerd
	`
	useOldMirrors = `mkdir -p /etc/containerd/conf.d
	cat >/etc/containerd/config.toml <<EOF
version = 2
imports = ["conf.d/*.toml"]
[plugins."io.containerd.grpc.v1.cri".registry.mirrors."$2"]
endpoint = ["http://$1"]
EOF
	`
	addNewerDropIn = `cat >/etc/containerd/conf.d/gpu.toml <<EOF
version = 3
[plugins."io.containerd.cri.v1.runtime".containerd.runtimes.own]
runtime_type = "io.containerd.runc.v2"
EOF
	`
	addMetricsDropIn = `printf 'version = 2\n[metrics]\naddress = "127.0.0.1:1338"\n' >/etc/containerd/conf.d/metrics.toml
	`
	useOldTLS = `echo "$4" >/etc/containerd/company.crt
	cat >/etc/containerd/config.toml <<EOF
version = 2
[plugins."io.containerd.grpc.v1.cri".registry.configs."$3".tls]
ca_file = "/etc/containerd/company.crt"
EOF
	`
	trustForDocker    = `mkdir -p "/etc/docker/certs.d/$3"; echo "$4" >"/etc/docker/certs.d/$3/ca.crt"`
	restartContainerd = `systemctl restart containerd`
	configureDocker   = `[ -e /etc/docker/daemon.json ] || exit 0
	jq --arg registry "$1" '."insecure-registries" = [$registry] | ."default-ulimits".nofile = {Name: "nofile", Soft: 4096, Hard: 4096}' \
		/etc/docker/daemon.json >/tmp/daemon.json
	cp /tmp/daemon.json /etc/docker/daemon.json
	systemctl restart docker`
)

var migrations = []migration{
	{
		title: "containerd 1.7 to 2.4", from: "containerd@1.7", to: way{to: "containerd@2.4"},
		setup: trustForContainerd + mirrorForContainerd + addHandlers,
		rows: []breakage{
			{
				name: "ledger", source: "containerd#9320", script: "/legacy io_uring && " + idle, edit: withDefaultSeccomp,
				breaks: true, difference: "no longer allows io_uring",
			},
			{
				name: "monitor", source: "containerd 2.0's release notes", script: "while :; do /legacy v1alpha2; sleep 15; done",
				probe: "/legacy v1alpha2", edit: withHostPath(containerdSocket, "/data"), breaks: true, explanation: "v1alpha2",
			},
			{name: "legacy", source: "ovh/cds#7735", image: inCompany("legacy"), breaks: true, explanation: "schema 1"},
			{name: "p2p", source: "spegel#579", script: needsConfigPath, edit: withCrictl, breaks: true},
			{
				name: "oldshim", source: "containerd 2.0's release notes", edit: withClass("old"),
				breaks: true, explanation: "io.containerd.runc.v1",
			},
			{name: "many-files", source: "amazon-eks-ami#1551", script: needsOpenFiles, breaks: true, explanation: "limit of open files"},
			{name: "own-handler", source: "containerd#11041", edit: withClass("own")},
			{name: "mirrored", image: behindMirror},
			{name: "linked", source: "containerd#13382", image: named(linkedImage)},
			{name: "agent", edit: withHostPath(containerdSocket, "/data")},
		},
	},
	{
		title: "containerd 1.7 to 2.4 with a whole config.toml", from: "containerd@1.7", to: way{to: "containerd@2.4"},
		setup: useOldMirrors + addMetricsDropIn + restartContainerd,
		rows:  []breakage{{name: "old-mirrors", source: "containerd#12612 and #12636", image: behindMirror}},
	},
	{
		title: "containerd 1.7 to 2.4 with old TLS settings", from: "containerd@1.7", to: way{to: "containerd@2.4"},
		setup: useOldTLS + restartContainerd,
		rows:  []breakage{{name: "old-tls", source: "containerd#9886", image: behindTLS, breaks: true, explanation: "cannot pull"}},
	},
	{
		title: "containerd 2.4 to 2.1 with a newer drop-in", from: "containerd@2.4", to: way{to: "containerd@2.1"},
		setup: useOldMirrors + addNewerDropIn + restartContainerd,
		rows: []breakage{
			{
				name: "merged-mirrors", source: "cluster-api-runtime-extensions-nutanix#1613", image: behindMirror,
				breaks: true, explanation: "cannot pull",
			},
			{name: "gpu", source: "NVIDIA/aicr#1688", edit: withClass("own")},
		},
	},
	{
		title: "containerd 2.4 to 1.7", from: "containerd@2.4", to: way{to: "containerd@1.7"},
		setup: mirrorForContainerd,
		rows: []breakage{
			{
				name: "portal", source: "cri-o#10050", script: "exec httpd -f -p 80", edit: withUser,
				breaks: true, explanation: "ip_unprivileged_port_start",
			},
			{name: "mirrored", image: behindMirror},
		},
	},
	{
		title: "containerd to CRI-O with crun", from: "containerd", to: way{to: "cri-o", oci: "crun"},
		setup: mirrorForContainerd,
		rows: []breakage{
			{
				name: "sftp", source: "cri-o#5116", script: "exec nc -ll -p 8080 -e /busybox chroot / /busybox true",
				probe: "chroot / /busybox true", edit: withTCPProbe, breaks: true, suspect: "SYS_CHROOT",
			},
			{
				name: "jail", source: "cri-o#3872", edit: withInit("mknod /null c 1 3"),
				breaks: true, explanation: "capabilities removed",
			},
			{name: "mirrored", source: "a firewalled registry", image: behindMirror, breaks: true, explanation: "cannot pull"},
			{
				name: "vpn", source: "crun#1566", script: "mknod /dev/tun c 10 200 && exec 3<>/dev/tun && " + idle, edit: withNetAdmin,
				breaks: true, explanation: "no longer allows the device /dev/net/tun",
			},
			{name: "tomcat", source: "cri-o#3803", script: needsAudit, edit: withTCPProbe, breaks: true},
			{name: "client", edit: withInit("until nc -w 2 tomcat 80 </dev/null; do sleep 2; done"), breaks: true},
			{name: "web", script: "exec httpd -f -p 8080", edit: withTCPProbe},
		},
	},
	{
		title: "Docker Engine to CRI-O", from: "cri-dockerd", to: way{to: "cri-o"},
		setup: configureDocker,
		rows: []breakage{
			{name: "talker", script: "while sleep 2; do echo hello; done"},
			{name: "tailer", source: "log collectors", script: parsesDockerLogs, probe: isDockerLog, edit: withLogs, breaks: true},
			{name: "loopback", source: "/.dockerenv", script: needsDockerenv, probe: "nc $(hostname -i) 8080 </dev/null", edit: withPort, breaks: true},
			{name: "janitor", source: "docker.sock", edit: withHostPath("/var/run/docker.sock", "/data"), isCronJob: true, breaks: true, explanation: "docker.sock"},
			{
				name: "shop", source: "insecure-registries", image: inCompany("private"), edit: withPullSecret,
				breaks: true, explanation: "cannot pull",
			},
			{name: "worker", source: "container IDs", script: needsItsID, probe: findsItsID, breaks: true, suspect: "ID"},
			{name: "pinger", source: "NET_RAW", edit: withInit("until ping -c 1 127.0.0.1; do sleep 1; done"), breaks: true, suspect: "NET_RAW"},
			{
				name: "cache", source: "VOLUME", script: "touch /cachedata/dump && " + idle, edit: withReadOnlyRoot,
				breaks: true, explanation: "VOLUME",
			},
			// CRI-O's limit is higher than the one in daemon.json.
			{name: "many-files", source: "default-ulimits", script: needsOpenFiles},
			{name: "report", isCronJob: true},
		},
	},
	{
		title: "Docker Engine to containerd", from: "cri-dockerd", to: way{to: "containerd"},
		setup: trustForDocker,
		flags: []string{"--watch", "70s"}, // "pinner" must log its error three times
		rows: []breakage{
			{
				name: "builder", source: "AKS#1989", probe: "/legacy dial /data/docker.sock", edit: withHostPath("/var/run", "/data"),
				breaks: true, explanation: "docker.sock",
			},
			{
				name: "runner", source: "jenkinsci/helm-charts#591", probe: "/legacy dial /data", edit: withUntypedSocket,
				breaks: true, explanation: "has lost /run/docker.sock",
			},
			{
				name: "shipper", source: "grafana/helm-charts#936", probe: findsDockerLogs, edit: withLogs,
				breaks: true, explanation: "/var/lib/docker/containers",
			},
			{
				name: "pinner", source: "CPU-Pooler#71", script: "while :; do /legacy pin; sleep 30; done", probe: "/legacy pin",
				breaks: true, explanation: "container ID in the pod's status",
			},
			{
				name: "operator", source: "kruise#242", script: "while :; do /legacy compare; sleep 30; done", probe: "/legacy compare",
				image: named(shortImage), breaks: true, needsCheck: true,
			},
			{name: "frontend", source: "containerd#8683", script: needsMtab, breaks: true, difference: "/etc/mtab"},
			{name: "company-ca", source: "containerd#3071", image: behindTLS},
			{name: "slow", script: startsSlowly, edit: withTCPProbe},
			{name: "meshed", script: needsSidecar, edit: withLateSidecar},
			{name: "collector", probe: "cat /var/log/containers/collector-*.log", edit: withLogs, warns: true},
			{name: "report", isCronJob: true},
		},
	},
}

func inCompany(repository string) func(*company) string {
	return func(c *company) string { return c.address + "/" + repository + ":1" }
}

func behindMirror(c *company) string { return c.blocked + "/mirrored:1" }

func behindTLS(c *company) string { return c.secure + "/app:1" }

func named(image string) func(*company) string {
	return func(*company) string { return image }
}

func withUntypedSocket(pod *corev1.PodSpec) {
	withHostPath("/var/run/docker.sock", "/data")(pod)
	pod.Volumes[0].HostPath.Type = nil
}

func withLateSidecar(pod *corev1.PodSpec) {
	withInit("sleep 12; exec httpd -f -p 15001")(pod)
	pod.InitContainers[0].RestartPolicy = new(corev1.ContainerRestartPolicyAlways)
	withTCPProbe(pod)
}

func withDefaultSeccomp(pod *corev1.PodSpec) {
	pod.SecurityContext = &corev1.PodSecurityContext{SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault}}
}

func withPullSecret(pod *corev1.PodSpec) {
	pod.ImagePullSecrets = []corev1.LocalObjectReference{{Name: "company"}}
}

func withUser(pod *corev1.PodSpec) {
	pod.SecurityContext = &corev1.PodSecurityContext{RunAsUser: new(int64(1000))}
}

func withNetAdmin(pod *corev1.PodSpec) {
	pod.Containers[0].SecurityContext = &corev1.SecurityContext{Capabilities: &corev1.Capabilities{Add: []corev1.Capability{"MKNOD", "NET_ADMIN"}}}
}

func withReadOnlyRoot(pod *corev1.PodSpec) {
	pod.Containers[0].SecurityContext = &corev1.SecurityContext{ReadOnlyRootFilesystem: new(true)}
}

func withClass(name string) func(*corev1.PodSpec) {
	return func(pod *corev1.PodSpec) { pod.RuntimeClassName = &name }
}

func withPort(pod *corev1.PodSpec) {
	pod.Containers[0].Ports = []corev1.ContainerPort{{ContainerPort: 8080}}
}

func withTCPProbe(pod *corev1.PodSpec) {
	handler := corev1.ProbeHandler{TCPSocket: &corev1.TCPSocketAction{Port: intstr.FromInt32(8080)}}
	pod.Containers[0].ReadinessProbe = &corev1.Probe{ProbeHandler: handler, PeriodSeconds: 2}
}

func withInit(script string) func(*corev1.PodSpec) {
	return func(pod *corev1.PodSpec) {
		first := *pod.Containers[0].DeepCopy()
		first.Name = "init"
		first.Command = []string{"/busybox", "sh", "-c", script}
		pod.InitContainers = []corev1.Container{first}
	}
}

func withHostPath(hostPath, at string) func(*corev1.PodSpec) {
	return func(pod *corev1.PodSpec) {
		name := fmt.Sprint("host-", len(pod.Volumes))
		source := &corev1.HostPathVolumeSource{Path: hostPath}
		if path.Ext(hostPath) == ".sock" {
			source.Type = new(corev1.HostPathSocket)
		}
		pod.Volumes = append(pod.Volumes, corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{HostPath: source}})
		pod.Containers[0].VolumeMounts = append(pod.Containers[0].VolumeMounts, corev1.VolumeMount{Name: name, MountPath: at})
	}
}

func withCrictl(pod *corev1.PodSpec) {
	withHostPath(containerdSocket, "/data")(pod)
	withHostPath("/usr/local/bin/crictl", "/crictl")(pod)
}

func withLogs(pod *corev1.PodSpec) {
	withHostPath("/var/log", "/var/log")(pod)
	withHostPath("/var/lib/docker/containers", "/var/lib/docker/containers")(pod)
}
