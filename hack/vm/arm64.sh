#!/usr/bin/env bash
# arm64.sh runs in an arm64 VM without Go. It assembles the node image from the test bed at BED.
set -euo pipefail

export KLUSTER_UPSTREAM=http://$BED KLUSTER_PINS=/mnt/pins

step_image() {
	[[ $(uname -m) == aarch64 && -z $(command -v go) ]]
	kluster doctor
	kluster build node-image
}

step_create() {
	kluster delete --all
	kluster create --timeout 40m
	kubectl wait node --selector=kubernetes.io/arch=arm64 --for=condition=Ready
}

step_load() {
	app
	kluster load vm/app:1
	serve vm/app:1 LoadBalancer
}

step_port() {
	kluster port add 8080:svc/app:80
	retry answers
}

run_steps image create load port delete
