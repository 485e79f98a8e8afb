#!/usr/bin/env bash
# desktop.sh uses the VM as Docker Desktop and Colima do. It runs outside the VM, and has only
# Docker's socket and the published ports. KEY is the VM's SSH key.
set -euo pipefail
dir=$(mktemp -d)
export DOCKER_HOST=unix://$dir/docker.sock KUBECONFIG=$dir/kubeconfig KLUSTER_CACHE=$dir/cache KLUSTER_OFFLINE=1

tunnel() {
	ssh -q -i "$KEY" -p 2222 -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -S "$dir/ssh" "$@" root@127.0.0.1
}

# forward_ports makes the ports of each container that starts available on this host.
forward_ports() {
	local id port
	while read -r id; do
		for port in $(engine port "$id" | sed 's/.*://'); do
			tunnel -O forward -L "$port:127.0.0.1:$port"
		done
	done
}

tunnel -M -f -N -L "$dir/docker.sock:/var/run/docker.sock"
trap 'tunnel -O exit; rm -rf "$dir"' EXIT # the events end with the tunnel
engine events --filter event=start --format '{{.Actor.ID}}' 2>/dev/null | forward_ports &

# reset_cluster checks that a reset deletes what was added.
reset_cluster() {
	kluster checkpoint save served --timeout 20m
	kubectl create configmap added
	kluster reset served --timeout 20m
	[[ -z $(kubectl get configmap added --ignore-not-found) ]]
}

# says TEXT COMMAND... checks that a command prints a text, whatever its exit status.
says() {
	local output
	output=$("${@:2}" 2>&1) || true
	echo "$output"
	[[ $output == *"$1"* ]]
}

says "behind this host" kluster doctor
says "but needs about" kluster create --nodes 3
timed create kluster create --timeout 40m
timed "build an image" app
timed load kluster load vm/app:1
timed "a Deployment" serve vm/app:1 LoadBalancer
timed "a host port" kluster port add 8080:svc/app:80
retry answers
timed reset reset_cluster
timed "export logs" kluster export logs "$dir/logs"
grep -q . "$dir"/logs/nodes/*/kubelet.log
timed stop kluster stop
timed start kluster start --timeout 20m
retry answers
timed delete kluster delete --all
timed "a lease" kluster pool run --size 1 --timeout 40m -- kluster kubectl -- get nodes
kluster pool delete --all --force
[[ -z $(engine ps --all --quiet; engine volume ls --quiet) ]]
