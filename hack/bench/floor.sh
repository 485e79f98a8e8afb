#!/usr/bin/env bash
# floor.sh ROUNDS runs in a node image container. It times etcd and kube-apiserver alone, with
# kubeadm's flags and certificates, from the start of etcd until /readyz succeeds.
set -euo pipefail

# binary NAME prints the path of a control-plane binary in the image.
binary() { find /opt/kluster/store -type f -path "*/usr/local/bin/$1" -print -quit; }

# flags NAME prints the flags in a static pod's manifest.
flags() { sed -n '/^  - command:/,/^    image:/s/^    - \(--.*\)/\1/p' "/etc/kubernetes/manifests/$1.yaml"; }

ready() { curl -ksf -o /dev/null https://127.0.0.1:6443/readyz; }

cat >/tmp/kubeadm.yaml <<YAML
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: $(hostname -i)}
nodeRegistration: {criSocket: "unix:///run/containerd/containerd.sock"}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $(kubeadm version -o short)
encryptionAlgorithm: ECDSA-P256
YAML
for phase in "certs all" "etcd local" "control-plane apiserver"; do
	# shellcheck disable=SC2086 # two words each
	kubeadm init phase $phase --config /tmp/kubeadm.yaml >&2
done
mapfile -t etcd < <(binary etcd; flags etcd)
mapfile -t apiserver < <(binary kube-apiserver; flags kube-apiserver)
cat "${etcd[0]}" "${apiserver[0]}" >/dev/null # warm the page cache

for ((round = 0; round < $1; round++)); do
	rm -rf /var/lib/etcd/*
	began=$(date +%s%N)
	"${etcd[@]}" 2>/tmp/etcd.log &
	# Wait for etcd, or the API server backs off for a second.
	until (exec 3<>/dev/tcp/127.0.0.1/2379) 2>/dev/null; do sleep 0.02; done
	"${apiserver[@]}" 2>/tmp/kube-apiserver.log &
	until ready; do
		[[ $(jobs -r | wc -l) == 2 ]] || { tail -n 5 /tmp/*.log >&2; exit 1; }
		sleep 0.02
	done
	echo $((($(date +%s%N) - began) / 1000000))
	kill -KILL $(jobs -p) # without etcd an API server takes minutes to shut down
	wait || true
done
