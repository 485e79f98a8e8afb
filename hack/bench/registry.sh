#!/usr/bin/env bash
# registry.sh times the first single-node cluster when the node image is in a local registry. It
# runs without Go, with an empty cache and a separate Docker daemon that has no images. Run it as
# root. ROUNDS is the number of runs.
set -euo pipefail
cd "$(dirname "$0")/../.."

# Run in new namespaces, so that all processes are killed when this script exits.
if [[ $# == 0 ]]; then
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	bin/kluster bundle save "$work/node.tar" --no-e2e # may build, which needs the network
	unshare --net --mount --pid --fork --kill-child --mount-proc "$0" "$work"
	exit
fi
work=$1
ip link set lo up
export DOCKER_HOST=unix://$work/sock
echo '{}' >"$work/daemon.json"
dockerd --config-file "$work/daemon.json" --data-root "$work/data" --exec-root "$work/exec" \
	--pidfile "$work/pid" --host "$DOCKER_HOST" >"$work/dockerd.log" 2>&1 &
engine=$!
until docker version >/dev/null 2>&1; do sleep 0.1 && kill -0 "$engine"; done

go build -o "$work/registry" github.com/google/go-containerregistry/cmd/registry
"$work/registry" -port 0 2>"$work/registry.log" &
registry=$!
until port=$(grep -oP 'serving on port \K\d+' "$work/registry.log"); do sleep 0.1 && kill -0 "$registry"; done
export KLUSTER_IMAGES=localhost:$port/kluster
bin/kluster bundle push "$work/node.tar" "$KLUSTER_IMAGES"
rm "$work/node.tar"

mkdir "$work/bin"
cp bin/kluster "$(command -v docker)" "$work/bin"
TIMEFORMAT='usable after %R s'
for ((round = 0; round < ${ROUNDS:-3}; round++)); do
	docker image prune --all --force >/dev/null
	time KLUSTER_CACHE=$work/cache PATH=$work/bin kluster create --nodes 1 --image-from registry --kubeconfig "$work/config"
	bin/kluster delete kluster --kubeconfig "$work/config"
	rm -rf "$work/cache"
done
