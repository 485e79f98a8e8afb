#!/usr/bin/env bash
# pods.sh runs in the VM. It creates a host cluster from IMAGE, and a second cluster whose node is a
# pod in it. After a failed run it reuses the host cluster, which takes minutes to create without
# KVM.
set -euo pipefail

docker image inspect "$IMAGE" >/dev/null 2>&1 || timed "docker load" docker load -q -i /mnt/node.tar
if [[ $(kluster get clusters -o name) != outer ]]; then
	kluster delete --all
	timed "the host cluster" kluster create --name outer --ephemeral --image "$IMAGE" --wait 40m
fi
# Two emulated CPUs can barely run two control planes, so relax the host cluster's probes.
retry kluster exec control-plane-1 -- sh -c 'sed -i "s/failureThreshold: 8$/failureThreshold: 800/; s/periodSeconds: 1$/periodSeconds: 30/" /etc/kubernetes/manifests/*.yaml'
timed "load the node image" retry kluster load "$IMAGE"
sync # a failed run kills the VM without a shutdown

export KLUSTER_PROVIDER=kubernetes
retry kluster doctor
kluster delete --all
timed create kluster create --image "$IMAGE" --ephemeral --wait 60m
retry kluster kubectl -- get nodes -o wide
# Check that the node has cgroup v2 and its own cgroup namespace.
kluster exec control-plane-1 -- grep -x 0::/init.scope /proc/1/cgroup
timed delete kluster delete
kluster delete --all --provider docker
