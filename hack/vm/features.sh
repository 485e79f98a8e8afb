#!/usr/bin/env bash
# features.sh runs in the VM against rootless Podman. It checks that each feature either works or is
# refused with the reason.
set -euo pipefail

node=kluster-control-plane-1

# refused REASON ARG... checks that kluster exits with status 4 and gives the reason.
refused() {
	local output status=0
	output=$(kluster "${@:2}" 2>&1) || status=$?
	echo "$output"
	[[ $status == 4 && $output == *"$1"* ]]
}

fetch() { curl -fsS --max-time 10 http://127.0.0.1:8080 | grep "served by a pod"; }
healthy() { kluster exec "$node" -- curl -fsSk https://127.0.0.1:6443/readyz; }

serve_from_registry() {
	app
	engine push --tls-verify=false vm/app:1 localhost:5001/app:1
	serve localhost:5001/app:1 LoadBalancer
	refused ip_unprivileged_port_start port add 80:svc/app:80
	kluster port add 8080:svc/app:80
	retry fetch
}

restore() {
	kluster snapshot save features --to "$dir/features.kluster"
	kluster delete
	kluster create --from "$dir/features.kluster" --wait 40m
	kubectl exec deployment/app -- /bin/busybox true
}

# reset FLAG... checks that a reset removes a new object.
reset() {
	kubectl create configmap leaked
	kluster reset --timeout 20m "$@"
	[[ -z $(kubectl get configmap leaked --ignore-not-found) ]]
}

# fault KIND FLAG... injects a fault and reverts it.
fault() {
	kluster fault "$@" "$node" --for 10m --detach
	kluster fault list | grep "$1"
	kluster fault clear --all
}

faults() {
	refused "loop devices" fault disk-full "$node"
	for kind in pause partition latency loss bandwidth cpu; do
		fault "$kind"
	done
	fault memory --size 64Mi
	fault kill-process --process scheduler
	retry healthy
}

lose_control_plane() {
	kluster fault kill "$node" --for 1h --detach
	retry kubectl annotate namespace default written=yes --overwrite
	kluster fault clear --all
	retry healthy
}

dir=$(mktemp -d -p /var/tmp)
trap 'rm -r "$dir"' EXIT
kluster delete --all
timed "bundle load" kluster bundle load /mnt/bundle.tar
timed create kluster create --registry --wait 40m
timed reset reset
timed "hard reset" reset --hard
timed "the registry and a host port" serve_from_registry
timed "save and restore" restore
timed faults faults
timed "three control planes" kluster node add --role control-plane --count 2 --timeout 40m
timed "a killed control plane" lose_control_plane
timed delete kluster delete
kluster registry delete --all
[[ -z $(engine ps --all --quiet; engine volume ls --quiet) ]]
