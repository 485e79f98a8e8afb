#!/usr/bin/env bash
# scale.sh NODES:PODS... measures one control-plane node with simulated nodes, using a new cluster
# for each argument. It prints each measurement as a line of JSON. LIMIT is the timeout of each wait
# and IDLE the idle period, both in seconds.
set -euo pipefail
cd "$(dirname "$0")/../.."
kluster=${KLUSTER:-bin/kluster} name=${NAME:-scale}-$$ limit=${LIMIT:-300} idle=${IDLE:-20}
work=$(mktemp -d)
export KUBECONFIG=$work/config
trap '"$kluster" delete "$name" >&2; rm -rf "$work"' EXIT

kubectl() { "$work/kubectl" --cache-dir "$work/cache" "$@"; }

# seconds prints how long a command takes.
seconds() {
	local began=$EPOCHREALTIME
	"$@" >/dev/null || return
	jq -n "($EPOCHREALTIME - $began) * 100 | round / 100"
}

run_pods() {
	kubectl create -f - <<-END
		apiVersion: apps/v1
		kind: Deployment
		metadata: {name: load}
		spec:
		  replicas: $1
		  selector: {matchLabels: {app: load}}
		  template:
		    metadata: {labels: {app: load}}
		    spec:
		      nodeSelector: {type: kwok}
		      tolerations: [{key: kwok.x-k8s.io/node, operator: Exists}]
		      containers: [{name: load, image: none}]
	END
	kubectl wait deployment/load --for "jsonpath={.status.readyReplicas}=$1" --timeout "${limit}s"
}

# use prints the CPU time (in 10 ms ticks) and resident memory of the control-plane components.
use() {
	# shellcheck disable=SC2016 # for the node's shell
	"$kluster" exec --cluster "$name" control-plane-1 -- sh -c '
		for component in etcd kube-apiserver kube-controller kube-scheduler kwok; do
			pid=$(pgrep -ox $component)
			echo $component $(cut -d" " -f14,15 /proc/$pid/stat) $(ps -o rss= $pid)
		done' | jq -Rn '[inputs | split(" ") | {(.[0]): (.[1:] | map(tonumber) | {at: now, ticks: (.[0] + .[1]), KiB: .[2]})}] | add'
}

at_rest() {
	{ use && sleep "$idle" && use; } | jq -s '.[0] as $before | .[1] | with_entries($before[.key] as $b | .value |=
		{MiB: (.KiB / 1024 | round), cores: ((.ticks - $b.ticks) / (.at - $b.at) | round / 100), cpuSeconds: (.ticks / 100 | round)})'
}

for size in "${@:-1000:5000}"; do
	nodes=${size%:*} pods=${size#*:}
	create=$(seconds "$kluster" create --name "$name" --simulated-nodes "$nodes" --wait "${limit}s")
	[[ -x $work/kubectl ]] || "$kluster" kubectl --cluster "$name" --save "$work/kubectl" >&2
	running=$(seconds run_pods "$pods") || running=null
	rest=$(at_rest)
	lists=$(for _ in 1 2 3; do seconds kubectl get pods -A || echo null; done | jq -s sort)
	ready_nodes=$(kubectl get nodes -l type=kwok | awk '$2 == "Ready"' | wc -l)
	ready_pods=$(kubectl get deployment/load -o 'jsonpath={.status.readyReplicas}')
	jq -cn "{nodes: $nodes, pods: $pods, createSeconds: $create, podsSeconds: $running, getPodsSeconds: $lists,
		readyNodes: $ready_nodes, readyPods: ${ready_pods:-0}, atRest: $rest}"
	"$kluster" delete "$name" >&2
done
