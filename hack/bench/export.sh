#!/usr/bin/env bash
# export.sh times "kluster export logs" on a node with 1,000 Secrets and 100 MB of logs, in which
# every tenth line has a Secret's value. BEFORE names another kluster binary to alternate with.
set -euo pipefail
kluster=${KLUSTER:-bin/kluster}
name=bench-export-$$
dir=$(mktemp -d)
export KUBECONFIG=$dir/kubeconfig
trap '"$kluster" delete --quiet "$name"; rm -rf "$dir"' EXIT
"$kluster" create --quiet --name "$name" --nodes 1

jq -n 'range(1000; 2000) | {apiVersion: "v1", kind: "Secret", metadata: {name: "s\(.)"}, stringData: {k: "canary-\(.)"}}' |
	"$kluster" kubectl --cluster "$name" -- create -f - >/dev/null
# The kubelet would rotate the logs of real pods, so write them where the node keeps those of deleted ones.
# shellcheck disable=SC2016 # the node's shell expands it
"$kluster" exec --cluster "$name" control-plane-1 -- bash -ec '
	for pod in a b c d; do
		logs=/var/lib/kubelet/kluster-history/logs/default_${pod}_$pod/main
		mkdir -p "$logs"
		seq 250000 | awk -v now="$(date -u +%FT%T.%NZ)" "$0" >"$logs/0.log"
	done' '{ printf "%s stdout F level=info msg=served path=/api/items/%06d as=%s-%d\n",
		now, $1, $1 % 10 ? "client" : "canary", 1000 + $1 % 997 }'

for _ in $(seq "${ROUNDS:-3}"); do
	for binary in ${BEFORE:+"$BEFORE"} "$kluster"; do
		TIMEFORMAT="$binary: %1R s"
		time "$binary" export logs --quiet --cluster "$name" "$dir/logs" >/dev/null
		echo "  $(du -sm "$dir/logs" | cut -f1) MiB, $(grep -r canary- "$dir/logs" | grep -c .) lines with a value"
		rm -r "$dir/logs"
	done
done
