#!/usr/bin/env bash
# pods.sh times cluster creation and deletion, alternating between nodes in Docker and nodes as
# pods. The host cluster has three workers, runs locally, and stays up for both. SHAPES and ROUNDS
# are as in bench.sh.
set -euo pipefail
cd "$(dirname "$0")/../.."
kluster=${KLUSTER:-bin/kluster} name=bench-$$
work=$(mktemp -d)
export KUBECONFIG=$work/config KLUSTER_PROVIDER=docker KLUSTER_HOST_CONTEXT=kluster-$name-host
trap '"$kluster" -q delete "$name" >&2; "$kluster" -q delete "$name-host" >&2; rm -rf "$work"' EXIT

# seconds ARGS... prints how long kluster takes.
seconds() {
	local TIMEFORMAT=%1R
	{ time "$kluster" -q "$@" >/dev/null 2>&3; } 3>&2 2>&1
}

image=$("$kluster" build node-image)
"$kluster" create --name "$name-host" --control-planes 1 --workers 3 --ephemeral >&2
"$kluster" load --cluster "$name-host" "$image"
echo "shape provider usable delete"
for ((round = 0; round < ${ROUNDS:-3}; round++)); do
	for shape in ${SHAPES:-1 1+2 3}; do
		workers=0
		[[ $shape != *+* ]] || workers=${shape#*+}
		for provider in docker kubernetes; do
			usable=$(seconds create --provider "$provider" --name "$name" --control-planes "${shape%+*}" --workers "$workers")
			gone=$(seconds delete --provider "$provider" "$name")
			echo "$shape $provider $usable $gone"
		done
	done
done
