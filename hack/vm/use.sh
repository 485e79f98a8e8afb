#!/usr/bin/env bash
# use.sh runs in the VM against the selected engine. It creates a cluster of NODES nodes from
# IMAGE, and then uses, restarts and deletes it.
set -euo pipefail

kluster delete --all # clean up after a failed run
engine image inspect "$IMAGE" >/dev/null 2>&1 || timed "load the node image" engine load -q -i /mnt/node.tar
kluster doctor
timed create kluster create --nodes "$NODES" --wait 40m
kubectl get nodes -o wide
timed "build an image" app
timed load kluster load vm/app:1
timed "a Deployment" serve
timed "reach the Service by name" reach
timed restart kluster restart --timeout 20m
timed "the Service again" reach
timed delete kluster delete --all
[[ -z $(engine ps --all --quiet; engine volume ls --quiet) ]]
