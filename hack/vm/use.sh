#!/usr/bin/env bash
# use.sh runs in the machine, as a user of the engine at DOCKER_HOST: a cluster of NODES nodes
# is made of IMAGE, used, restarted and deleted.
set -euo pipefail

kluster delete --all # what a run that failed has left
docker image inspect "$IMAGE" >/dev/null 2>&1 || timed "docker load" docker load -q -i /mnt/node.tar
kluster doctor
timed create kluster create --nodes "$NODES" --wait 40m
kubectl get nodes -o wide
timed "make an image" app
timed load kluster load vm/app:1
timed "a Deployment" serve
timed "its Service, by name" reach
timed restart kluster restart --timeout 20m
timed "the Service again" reach
timed delete kluster delete --all
[[ -z $(docker ps --all --quiet) ]]
