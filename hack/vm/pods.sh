#!/usr/bin/env bash
# pods.sh runs in the machine: a cluster of IMAGE becomes the host of a control plane that is a pod.
# After a run that failed it goes on with that host, which takes minutes to make without KVM.
set -euo pipefail

docker image inspect "$IMAGE" >/dev/null 2>&1 || timed "docker load" docker load -q -i /mnt/node.tar
if [[ $(kluster get clusters -o name) != outer ]]; then
	kluster delete --all
	timed "the host cluster" kluster create --name outer --ephemeral --image "$IMAGE" --wait 40m
fi
# Two emulated processors hardly carry two control planes. Probes must not kill the host's.
retry kluster exec control-plane-1 -- sh -c 'sed -i "s/failureThreshold: 8$/failureThreshold: 800/; s/periodSeconds: 1$/periodSeconds: 30/" /etc/kubernetes/manifests/*.yaml'
timed "the node image into it" retry kluster load "$IMAGE"
sync # a run that fails cuts the machine's power

export KLUSTER_PROVIDER=kubernetes
retry kluster doctor
kluster delete --all
timed create kluster create --image "$IMAGE" --ephemeral --wait 60m
retry kluster kubectl -- get nodes -o wide
# cgroup v2, of which the node sees its own part alone
kluster exec control-plane-1 -- grep -x 0::/init.scope /proc/1/cgroup
timed delete kluster delete
kluster delete --all --provider docker
