#!/usr/bin/env bash
# bench.sh benchmarks cluster creation and deletion against a floor: the startup time of etcd and
# kube-apiserver alone. It measures kluster, an older kluster if BEFORE is set, and kind if KIND and
# KIND_IMAGE are set. It loops over all SHAPES ("3+2": three control-plane nodes and two workers;
# "10x1": ten single-node clusters in parallel) ROUNDS times, so that a slow period affects all
# tools alike. Each measurement is a line in bin/bench.json.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=hack/bench/meters.sh
source hack/bench/meters.sh
rounds=${ROUNDS:-3} shapes=${SHAPES:-1 1+2 3 3+3} idle=${IDLE:-30} out=bin/bench.json
work=$(mktemp -d) run=bench-$$ clusters=0
declare -A binary=([kluster]=${KLUSTER:-bin/kluster} [before]=${BEFORE:-} [kind]=${KIND:-})
declare -A label=([kluster]=io.kluster.cluster [before]=io.kluster.cluster [kind]=io.x-k8s.kind.cluster)

# finish cleans up, also after an interrupted run.
finish() {
	wait
	docker rm --force --volumes "$run-floor" >/dev/null 2>&1 || true # exists only if floor.sh was interrupted
	each delete >"$work/log" 2>&1 || cat "$work/log" >&2
	count_end >/dev/null || true
	rm -rf "$work"
}
trap finish EXIT

# each COMMAND... runs a command for all clusters in parallel, with $name set to the cluster name.
# It returns the number of failures.
each() {
	local i job jobs=() failed=0
	for ((i = 1; i <= clusters; i++)); do
		name=$run-$i "$@" &
		jobs+=($!)
	done
	for job in "${jobs[@]}"; do wait "$job" || failed=$((failed + 1)); done
	return "$failed"
}

kind_config() {
	echo "{kind: Cluster, apiVersion: kind.x-k8s.io/v1alpha4, nodes: ["
	for ((i = 0; i < $1; i++)); do echo "{role: control-plane},"; done
	for ((i = 0; i < $2; i++)); do echo "{role: worker},"; done
	echo "]}"
}

# create CONTROL_PLANES WORKERS creates a cluster with $tool. kind gets no --wait, which polls
# without a pause and would add to its CPU time.
create() {
	# shellcheck disable=SC2154 # "each" sets name
	local flags=(--name "$name" --kubeconfig "$work/$name")
	case $tool in
	kind) kind_config "$1" "$2" | "$KIND" create cluster "${flags[@]}" --image "$KIND_IMAGE" --config - ;;
	*) "${binary[$tool]}" create "${flags[@]}" --timeout 10m --control-planes "$1" --workers "$2" ;;
	esac && usable
}

delete() {
	case $tool in
	kind) "$KIND" delete cluster --name "$name" --kubeconfig "$work/$name" ;;
	*) "${binary[$tool]}" delete "$name" --kubeconfig "$work/$name" ;;
	esac
}

containers() { docker ps --quiet --filter "label=${label[$tool]}=$name" "$@"; }

# usable waits until all nodes are Ready and cluster DNS is running, the same way for every tool.
usable() {
	docker exec --env KUBECONFIG=/etc/kubernetes/admin.conf "$(containers --filter name=control-plane | head -n 1)" sh -ec '
		kubectl wait --for=condition=Ready nodes --all --timeout=10m
		kubectl -n kube-system rollout status deployment/coredns --timeout=10m'
}

# measured COMMAND... runs a command for all clusters and prints its time and resource usage.
measured() {
	local began failed=0
	count_begin
	began=$(machine_now)
	each "$@" >"$work/log" 2>&1 || { failed=$? && cat "$work/log" >&2; }
	jq -n --argjson ended "$(machine_now)" --argjson starts "$(count_end)" --argjson began "$began" --argjson failed "$failed" \
		'{took: ($ended.at - $began.at), cpu: ($ended.cpu - $began.cpu), $starts, $failed}'
}

# idling lets the clusters settle for half of IDLE, and prints their resource usage in the second
# half.
idling() {
	local began
	sleep $((idle / 2))
	began=$(each containers | containers_now)
	sleep $((idle / 2))
	each containers | containers_now | jq --argjson began "$began" '{memory, idle: (100 * (.cpu - $began.cpu) / (.at - $began.at))}'
}

# measure SHAPE creates clusters, lets them idle, and deletes them.
measure() {
	[[ $1 =~ ^(([0-9]+)x)?([0-9]+)(\+([0-9]+))?$ ]] || { echo "error: invalid shape $1: use a form such as 3, 1+2 or 10x1" >&2 && exit 2; }
	clusters=${BASH_REMATCH[2]:-1}
	{ measured create "${BASH_REMATCH[3]}" "${BASH_REMATCH[5]:-0}" && idling && measured delete; } >"$work/figures"
	jq -sc --arg tool "$tool" --arg shape "$1" \
		'{$tool, $shape} + (.[0] | {usable: .took, cpu, starts}) + .[1] + {delete: .[2].took, failed: (map(.failed) | add)}
		| (.[] | numbers) |= (. * 100 | round / 100)' "$work/figures" | tee -a "$out" >&2
	clusters=0
}

[[ -z ${BEFORE:-} ]] || "$BEFORE" build node-image >&2
image=$("${binary[kluster]}" build node-image)
: >"$out"
for ((round = 0; round < rounds; round++)); do
	docker run --rm --name "$run-floor" --interactive --volume /var/lib/etcd --entrypoint bash "$image" -s 3 <hack/bench/floor.sh 2>"$work/log" |
		jq -c '{tool: "floor", usable: (. / 1000)}' | tee -a "$out" >&2
	for shape in $shapes; do
		for tool in kluster before kind; do [[ -z ${binary[$tool]} ]] || measure "$shape"; done
	done
done
jq -rs -f hack/bench/report.jq "$out"
jq -se 'all(.failed // 0 | . == 0)' "$out" >/dev/null || { echo "error: some clusters failed to be created or deleted" >&2 && exit 1; }
