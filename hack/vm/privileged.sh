#!/usr/bin/env bash
# privileged.sh runs in the VM. It starts a privileged node on a rootful engine, and runs a pod on it.
set -euo pipefail

engine image inspect "$IMAGE" >/dev/null 2>&1 || timed "load the node image" engine load -q -i /mnt/node.tar
timed create kluster create --privileged --timeout 40m
[[ $(engine inspect --format '{{.HostConfig.Privileged}}' kluster-control-plane-1) == true ]]
timed "build an image" app
timed load kluster load vm/app:1
timed "a Deployment" serve
timed "reach the Service by name" reach
timed delete kluster delete --all
