#!/usr/bin/env bash
# pods.sh runs in the machine: a cluster of IMAGE becomes the host of a control plane that is a pod.
set -euo pipefail

kluster delete --all # what a run that failed has left
docker image inspect "$IMAGE" >/dev/null 2>&1 || timed "docker load" docker load -q -i /mnt/node.tar
timed "the host cluster" kluster create --name outer --ephemeral --image "$IMAGE" --wait 40m
timed "the node image into it" kluster load "$IMAGE"

export KLUSTER_PROVIDER=kubernetes
kluster doctor
timed create kluster create --image "$IMAGE" --wait 60m
kluster kubectl -- get nodes -o wide
# cgroup v2, of which the node sees its own part alone
kluster exec control-plane-1 -- grep -x 0::/init.scope /proc/1/cgroup
timed delete kluster delete
[[ -z $(kluster get clusters -o name) ]]
kluster delete --all --provider docker
