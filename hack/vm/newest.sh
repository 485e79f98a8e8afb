#!/usr/bin/env bash
# newest.sh runs in the VM, on a host like the users': cgroup v2, DMI files, Docker 29 with the
# containerd image store, and no Go. It downloads from the test bed at BED.
set -euo pipefail

export KLUSTER_UPSTREAM=http://$BED KLUSTER_PINS=/mnt/pins
node=kluster-control-plane-1

step_host() {
	docker version --format 'Docker {{.Server.Version}}' | grep ' 29\.'
	docker version | grep -A1 -E '^ (containerd|runc):'
	docker info | grep io.containerd.snapshotter
	[[ $(stat -fc %T /sys/fs/cgroup) == cgroup2fs ]]
	[[ -e /sys/class/dmi/id/product_uuid ]]
	[[ -z $(command -v go) ]]
	kluster doctor
}

step_create() {
	kluster delete --all
	kluster build node-image # the disk may have an image of older code, which a create would use
	kluster create --wait 40m
	app
	kluster load vm/app:1
	serve
	reach
}

# run_pod NAME HOST_USERS FILE prints a file of a new pod.
run_pod() {
	kubectl delete pod "$1" --ignore-not-found >&2
	kubectl run "$1" --image=vm/app:1 --restart=Never --overrides="{\"spec\": {\"hostUsers\": $2}}" --command -- /bin/busybox cat "$3" >&2
	kubectl wait pod "$1" --for=jsonpath='{.status.phase}'=Succeeded --timeout=5m >&2 || kubectl describe pod "$1" >&2
	kubectl logs "$1"
	kubectl delete pod "$1" >&2
}

step_users() {
	local product host_uid
	product=$(run_pod plain true /sys/class/dmi/id/product_name)
	[[ $product == kluster ]]
	host_uid=$(run_pod mapped false /proc/self/uid_map | awk '{print $2}')
	((host_uid >= 65536))
}

step_reset() {
	local objects sandboxes
	kluster checkpoint save served --force
	kubectl create deployment leaked --image=vm/app:1 --replicas=2
	kubectl rollout status deployment leaked --timeout=20m
	kluster reset served --timeout 20m
	objects=$(kubectl get deployment,pod --selector=app=leaked --output=name)
	sandboxes=$(kluster exec "$node" -- crictl pods --quiet --state ready --label app=leaked)
	[[ -z $objects && -z $sandboxes ]]
	reach
}

step_component() {
	local binary running
	binary=$(mktemp -p /var/tmp)
	docker cp --follow-link "$node:/usr/bin/kubelet" "$binary"
	echo "a local build" >>"$binary"
	kluster component set "kubelet=$binary" --timeout 20m
	# shellcheck disable=SC2016 # the node's shell expands it
	running=$(kluster exec "$node" -- sh -c 'tail -c 14 "/proc/$(pidof kubelet)/exe"')
	[[ $running == "a local build" ]]
	kluster component reset kubelet --timeout 20m
	rm "$binary"
	reach
}

step_snapshot() {
	local file
	file=$(mktemp -u -p /var/tmp --suffix .kluster)
	kluster snapshot save served --to "$file"
	kluster delete
	kluster create --from "$file" --wait 40m
	rm "$file"
	reach
}

step_swap() {
	kluster runtime swap --to cri-dockerd --all --exit-code --timeout 30m
	kubectl get node "$node" --output=jsonpath='{.status.nodeInfo.containerRuntimeVersion}' | grep ^docker://
	reach
}

run_steps host create users reset component snapshot swap delete
