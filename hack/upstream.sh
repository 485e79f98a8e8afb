#!/usr/bin/env bash
# upstream.sh creates clusters the way a release user does, from upstream downloads with an empty
# cache. It runs the smoke suite with the default pod network and with Calico, the swaps from
# containerd 1.7 to 2.4 and to CRI-O, and a Kata pod if the host has KVM.
# KLUSTER must have the in-node binaries embedded.
set -euo pipefail

kluster=${KLUSTER:-bin/kluster}
name=upstream-$$
work=$(mktemp -d)
trap '"$kluster" delete "$name" || true; rm -rf "$work"' EXIT

# A go command that always fails turns any fallback to compiling into an error.
printf '#!/bin/sh\necho "kluster must not compile here: go $*" >&2\nexit 1\n' >"$work/go"
chmod +x "$work/go"
export PATH=$work:$PATH KLUSTER_CACHE=$work/cache KUBECONFIG=$work/kubeconfig

kubectl() { "$kluster" kubectl --cluster "$name" -- "$@"; }

# smoke CNI
smoke() {
	"$kluster" create --name "$name" --nodes 3 --image-from release --cni "$1"
	"$kluster" e2e run --cluster "$name" --suite smoke --report-dir "bin/e2e-upstream/$1"
	"$kluster" reset --cluster "$name"
	"$kluster" delete "$name"
}

# swaps checks that a workload from a public registry survives both swaps. --strict also fails if its
# image could not be pulled.
swaps() {
	"$kluster" create --name "$name" --image-from release --runtime containerd@1.7
	kubectl create deployment pulled --image=registry.k8s.io/e2e-test-images/nginx:1.14-4
	kubectl rollout status deployment pulled --timeout=5m
	"$kluster" runtime swap --cluster "$name" --all --strict --to containerd@2.4
	"$kluster" runtime swap --cluster "$name" --all --strict --to cri-o --oci-runtime crun
	"$kluster" delete "$name"
}

# kata checks that a pod runs on a kernel of its own.
kata() {
	local image kernel
	"$kluster" create --name "$name" --image-from release --oci-runtime kata
	image=$(kubectl get nodes --output=jsonpath='{.items[0].status.images[*].names[*]}' | grep -o '[^ ]*/busybox:[^ ]*')
	kubectl run kata --image="$image" --restart=Never --overrides='{"spec": {"runtimeClassName": "kata"}}' -- uname -r
	kubectl wait pod kata --for=jsonpath='{.status.phase}'=Succeeded --timeout=5m
	kernel=$(kubectl logs kata)
	echo "the Kata pod runs on Linux $kernel"
	[[ $kernel != "$(uname -r)" ]]
}

rm -rf bin/e2e-upstream
smoke default
smoke calico
swaps
if [[ -e /dev/kvm ]]; then
	kata
else
	echo "skipped the Kata pod, because this host has no /dev/kvm"
fi
