package reset_test

import (
	"context"
	"fmt"
	"strings"
)

// change is something that a test might do to a cluster: kubectl arguments and optionally a manifest,
// or a script that runs in every node.
type change struct{ kubectl, manifest, script string }

func applying(manifests ...string) change {
	return change{kubectl: "apply --server-side -f -", manifest: strings.Join(manifests, "\n---\n")}
}

func (s *subject) try(ctx context.Context, c change) bool {
	if c.script == "" {
		return s.tryKubectl(ctx, c.manifest, c.kubectl).Code == 0
	}
	for _, n := range s.Must(ctx, "get", "nodes", "--cluster", s.Name, "-o", "name").Lines() {
		if !strings.HasSuffix(n, "-lb") && s.Exec(ctx, n, "bash", "-ec", scriptFunctions+strings.ReplaceAll(c.script, "BUSYBOX", s.busybox)).Code != 0 {
			return false
		}
	}
	return true
}

// scriptFunctions defines deliver, which waits until this node's pods with a label see the word
// "leaked" in a file of a ConfigMap. A new annotation makes the kubelet update their files at once.
const scriptFunctions = `export KUBECONFIG=/etc/kubernetes/admin.conf
deliver() {
	for i in $(seq 20); do
		stale=$(grep -sL leaked /var/lib/kubelet/pods/*/volumes/kubernetes.io~configmap/*/"$3" || true)
		[ -n "$stale" ] || return 0
		kubectl -n "$1" annotate pods -l "$2" --overwrite "sync=$i"
	done
}
`

var (
	changedPage = change{script: `kubectl -n base patch configmap page -p '{"data":{"hello":"leaked"}}'; deliver base app=web hello`}
	changedDNS  = change{script: `kubectl -n kube-system get configmap coredns -o json |
		jq '.data.Corefile |= sub("errors\n"; "errors # ours\n    rewrite name leaked.cluster.local kubernetes.default.svc.cluster.local\n")' | kubectl replace -f -
	deliver kube-system k8s-app=kube-dns Corefile; pkill -USR1 -x coredns || true`}
	// Kubernetes counts a create against the quota even if the object already exists.
	usedUpQuota = change{script: `for i in 1 2; do ! kubectl -n base create secret generic password 2>/dev/null; done`}

	stoppedKubelet = change{script: "systemctl stop kubelet"}
	stoppedRuntime = change{script: "systemctl stop containerd"}
	editedKubelet  = change{script: "echo 'maxPods: 1' >>/var/lib/kubelet/config.yaml; systemctl restart kubelet"}
	removedNetwork = change{script: "rm /etc/cni/net.d/*; systemctl stop kluster-network"}
	addedStaticPod = change{script: `echo '{apiVersion: v1, kind: Pod, metadata: {name: mine}, spec: {containers: [{name: c, image: BUSYBOX, command: [sleep, "9999"]}]}}' \
		>/etc/kubernetes/manifests/mine.yaml`}
)

func namespace(name string) string {
	return "{apiVersion: v1, kind: Namespace, metadata: {name: " + name + "}}"
}

// repeat formats a manifest with the numbers from 0 to n-1.
func repeat(n int, format string) string {
	var all []string
	for i := range n {
		all = append(all, strings.ReplaceAll(format, "#", fmt.Sprint(i)))
	}
	return strings.Join(all, "\n---\n")
}

const (
	gadgetCRD = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: gadgets.example.com},
  spec: {group: example.com, scope: Namespaced, names: {plural: gadgets, kind: Gadget},
    versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}`
	// rejectAll fails closed, because nothing listens on its port.
	rejectAll = `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: reject-all},
  webhooks: [{name: reject.example.com, admissionReviewVersions: [v1], sideEffects: None, clientConfig: {url: "https://127.0.0.1:1"},
    rules: [{apiGroups: ["*"], apiVersions: ["*"], operations: ["*"], resources: ["*/*"]}]}]}`
	stuck = `{apiVersion: v1, kind: ConfigMap, metadata: {name: stuck, namespace: default, finalizers: [example.com/never]}}`
	// The pods of this Deployment ignore SIGTERM and share a claim.
	sleepers = `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: scratch, namespace: default},
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: sleeper, namespace: default},
  spec: {type: NodePort, selector: {app: sleeper}, ports: [{port: 80, nodePort: 30080}]}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: sleeper, namespace: default}, spec: {replicas: %d, selector: {matchLabels: {app: sleeper}},
  template: {metadata: {labels: {app: sleeper}}, spec: {terminationGracePeriodSeconds: 3600,
    volumes: [{name: data, persistentVolumeClaim: {claimName: scratch}}],
    containers: [{name: c, image: BUSYBOX, command: [sleep, "1000000"], volumeMounts: [{name: data, mountPath: /data}]}]}}}}`
)

// changes holds what the property test chooses from.
var changes = []change{
	applying(namespace("extra"), repeat(20, "{apiVersion: v1, kind: ConfigMap, metadata: {name: c#, namespace: extra}}")),
	applying(repeat(5, "{apiVersion: example.com/v1, kind: Widget, metadata: {name: w#, namespace: base, finalizers: [example.com/never]}}")),
	applying(gadgetCRD),
	applying(stuck),
	applying(rejectAll),
	applying(fmt.Sprintf(sleepers, 2)),
	applying("{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny, namespace: base}, spec: {podSelector: {}}}"),
	applying(`{apiVersion: v1, kind: ResourceQuota, metadata: {name: none, namespace: default}, spec: {hard: {pods: "0"}}}`),
	{kubectl: `-n base patch widget first --type merge -p {"spec":{"size":2},"status":{"phase":"changed"}}`},
	{kubectl: `-n base patch secret password -p {"stringData":{"value":"changed"}}`},
	{kubectl: `-n base patch service web -p {"spec":{"selector":{"app":"none"}}}`},
	changedPage,
	changedDNS,
	{kubectl: `-n base patch widget first --type merge -p {"status":{"phase":"written"}}`},
	{kubectl: `-n base patch service web --subresource status -p {"status":{"conditions":[{"type":"Mine","status":"True","reason":"Test","message":"","lastTransitionTime":"2026-01-01T00:00:00Z"}]}}`},
	{script: `kubectl patch node "$HOSTNAME" --subresource status -p '{"status":{"capacity":{"example.com/dongle":"1"},"conditions":[{"type":"example.com/Mine","status":"True"}]}}'`},
	{script: `kubectl -n base patch $(kubectl -n base get pods -l app=web -o name) --subresource status -p '{"status":{"conditions":[{"type":"example.com/Mine","status":"True"}]}}'`},
	{kubectl: `-n base patch lease turn --type merge -p {"spec":{"holderIdentity":"test"}}`},
	{kubectl: "-n base delete configmap widget-first"},
	{kubectl: "-n base delete configmap site"},
	{kubectl: "-n base delete serviceaccount default"},
	{kubectl: "-n base scale deployment web --replicas 3"},
	{kubectl: "-n base scale deployment web --replicas 0"},
	{kubectl: "-n base rollout restart deployment web"},
	{kubectl: "-n base label pods -l app=web app=orphan --overwrite"},
	{kubectl: "-n base delete pods -l app=store --force"},
	{kubectl: "-n base delete pvc,pods -l app=store --wait=false"},
	{kubectl: "label nodes --all example.com/test=yes"},
	{kubectl: "taint nodes --all example.com/test:NoSchedule"},
	{kubectl: "taint nodes --all example.com/test:NoExecute"},
	{kubectl: "cordon -l kubernetes.io/os=linux"},
	{kubectl: "delete storageclass standard"},
	{kubectl: "delete clusterrolebinding kubeadm:cluster-admins"},
	{kubectl: "delete clusterrolebinding system:coredns system:kube-scheduler system:controller:replicaset-controller"},
	{kubectl: "-n kube-system delete deployment coredns --wait=false"},
	{kubectl: "delete namespace base --wait=false"},
	{kubectl: "delete crd widgets.example.com --wait=false"},

	{kubectl: "-n base delete pods --all --wait=false"},
	{kubectl: "-n kube-system delete pods -l k8s-app --wait=false"},
	{kubectl: "-n base delete deployment web"},
	{script: "pkill -KILL -x httpd || true"},

	{kubectl: "-n base autoscale deployment web --min 3 --max 5"},
	{kubectl: `-n base patch hpa store -p {"spec":{"minReplicas":2}}`},
	usedUpQuota,
	{kubectl: `-n base patch quota small -p {"spec":{"hard":{"pods":"0"}}}`},

	stoppedKubelet,
	stoppedRuntime,
	{script: "pkill -STOP -x kubelet"},
	{script: "ln -sf /dev/null /etc/systemd/system/kubelet.service; systemctl daemon-reload; systemctl stop kubelet"},
	editedKubelet,
	removedNetwork,
	addedStaticPod,
	{script: "echo broken >>/etc/containerd/config.toml"},
	{script: "rm /etc/kubernetes/manifests/kube-scheduler.yaml"},
}
