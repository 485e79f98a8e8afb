package nodes_test

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
)

// unusualCluster is a row of the table: a cluster that its user has made unusual on purpose.
type unusualCluster struct {
	name string
	// config is added to the configuration file. args are added to "kluster create".
	config string
	args   []string
	// adapt changes the pods of the user's Deployment.
	adapt func(*corev1.PodSpec)
	// once is a script that runs on the first control plane, after the user's Deployment is ready.
	once string
	// before and after are scripts that run there around each command, because a command may undo the state,
	// or the state may keep the Deployment from recovering.
	before, after string
	// stopped is a node that is stopped before each command.
	stopped string
	// named is what the output must mention if the status is not 0. If isBroken, each verdict must mention it too.
	named    string
	isBroken bool
	// statuses has the exit statuses other than 0, by column.
	statuses map[string]int
}

const (
	schedulerManifest = "/etc/kubernetes/manifests/kube-scheduler.yaml"
	// allowAnyLease is needed because the scheduler's role names its Lease.
	allowAnyLease = `kubectl create clusterrole leases --verb='*' --resource=leases
		kubectl create clusterrolebinding leases --clusterrole=leases --user=system:kube-scheduler
		`
	electAsMine = `s/--leader-elect=.*/--leader-elect=true\n    - --leader-elect-resource-name=mine/`
	awaitMine   = `
		until kubectl -n kube-system get lease mine; do sleep 1; done`
)

var unusualClusters = []unusualCluster{
	{name: "a renamed scheduler", once: `mkdir /opt/mine
		cp "/proc/$(pgrep -x kube-scheduler)/exe" /opt/mine/my-scheduler
		sed -i -e 's|^    - kube-scheduler$|    - /opt/mine/my-scheduler|' \
			-e 's|^    volumeMounts:|&\n    - {name: mine, mountPath: /opt/mine}|' \
			-e 's|^  volumes:|&\n  - {name: mine, hostPath: {path: /opt/mine}}|' ` + schedulerManifest + `
		until pgrep -x my-scheduler; do sleep 1; done`},
	{name: "a second scheduler", once: allowAnyLease + `sed -e 's/name: kube-scheduler$/name: mine/; s/10259/10260/' \
			-e 's/^    - kube-scheduler$/&\n    - --secure-port=10260/' -e '` + electAsMine + `' ` + schedulerManifest + ` >/root/mine.yaml
		mv /root/mine.yaml /etc/kubernetes/manifests` + awaitMine},
	{name: "another Lease name", once: allowAnyLease + `sed -i '` + electAsMine + `' ` + schedulerManifest + awaitMine},
	{name: "no DNS", once: "kubectl -n kube-system delete deployment/coredns service/kube-dns --cascade=foreground"},
	{name: "another DNS", once: `kubectl -n kube-system get deployment coredns -o yaml |
			sed 's/k8s-app: kube-dns/k8s-app: my-dns/; s/- kube-dns$/- my-dns/; s/^  name: coredns$/  name: my-dns/' | kubectl create -f -
		kubectl -n kube-system rollout status deployment/my-dns
		kubectl -n kube-system set selector service kube-dns k8s-app=my-dns
		kubectl -n kube-system delete deployment coredns --cascade=foreground`},
	{name: "no kube-proxy", config: "networking: {kubeProxyMode: none}"},
	{
		name: "no pod network", config: "networking: {cni: none}",
		adapt: func(pod *corev1.PodSpec) {
			pod.HostNetwork = true
			pod.Tolerations = append(pod.Tolerations, corev1.Toleration{Key: corev1.TaintNodeNotReady, Operator: corev1.TolerationOpExists})
		},
	},
	{name: "kubelets without their server", config: "patches: {kubelet: {enableServer: false}}"},
	{name: "kubelets on loopback", config: "patches: {kubelet: {address: 127.0.0.1}}"},
	{
		name: "a failing webhook", named: "down.example.com",
		// kubeadm cannot upgrade a static pod whose mirror pod is refused.
		statuses: map[string]int{"node remove": 3, "runtime swap": 3, "upgrade": 4},
		before: `kubectl create -f - <<-END
			{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "metadata": {"name": "down"},
			 "webhooks": [{"name": "down.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None",
			   "clientConfig": {"service": {"namespace": "default", "name": "nothing"}},
			   "rules": [{"apiGroups": [""], "apiVersions": ["*"], "operations": ["CREATE"], "resources": ["pods"]}]}]}
			END`,
		// The annotation ends the controller's back-off, which may have grown to minutes.
		after: `kubectl delete validatingwebhookconfiguration down
			kubectl annotate replicasets --all --all-namespaces --overwrite "retry=$RANDOM"`,
	},
	{name: "a full quota", once: "kubectl create quota full --hard=pods=2"},
	{
		name: "all nodes cordoned", named: "unschedulable",
		statuses: map[string]int{"node remove": 3, "runtime swap": 3, "upgrade": 3},
		before:   "kubectl cordon -l kubernetes.io/os",
		// The workers come first, so that the user's pods return to one.
		after: `kubectl uncordon -l '!node-role.kubernetes.io/control-plane'
			kubectl uncordon -l kubernetes.io/os`,
	},
	{
		name: "a stopped control plane", args: []string{"--control-planes", "3"}, stopped: "control-plane-3",
		named: "control-plane-3", isBroken: true,
		statuses: map[string]int{"certs renew": 4, "component set": 4, "runtime swap": 4, "upgrade": 4},
	},
	{
		name: "a workload that was already broken", named: "default/broken", isBroken: true,
		once: "kubectl create deployment broken --image=registry.invalid/missing:v1",
	},
}

// script runs a script on the first control plane.
func (m *made) script(ctx context.Context, script string) {
	GinkgoHelper()
	if script != "" {
		m.MustExec(ctx, m.Name+"-control-plane-1", "env", "KUBECONFIG=/etc/kubernetes/admin.conf", "bash", "-euc", script)
	}
}
