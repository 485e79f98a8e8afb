#!/usr/bin/env bash
# migration.sh runs in the VM, on cgroup v2. It swaps containerd 1.7 to 2.4 and to CRI-O, under a server that each
# swap breaks and one that neither does. It downloads from the test bed at BED.
set -euo pipefail

export KLUSTER_UPSTREAM=http://$BED KLUSTER_PINS=/mnt/pins

# deploy NAME SCRIPT
deploy() {
	kubectl create deployment "$1" --image=vm/app:1 -- /bin/busybox sh -c "$2 && exec /bin/busybox httpd -f -p 8080"
	kubectl patch deployment "$1" --patch '{"spec": {"template": {"spec": {"terminationGracePeriodSeconds": 1}}}}'
	kubectl rollout status deployment "$1" --timeout=20m
}

# swap RUNTIME NAME checks that exactly the named Deployment breaks.
swap() {
	local output status=0
	output=$(kluster runtime swap --to "$1" --all --exit-code --timeout 30m 2>&1) || status=$?
	echo "$output"
	[[ $status == 3 && $output == *"1 of 3 workloads"* && $output == *"Deployment default/$2 ("* ]]
}

step_create() {
	[[ $(stat -fc %T /sys/fs/cgroup) == cgroup2fs ]]
	kluster delete --all
	kluster create --runtime containerd@1.7 --image-from release --wait 40m
	app
	kluster load vm/app:1
	serve
	# shellcheck disable=SC2016 # for the pod's shell
	deploy files 'ulimit -n | /bin/busybox awk "{ exit \$1 < 4096 }" || { echo "Too many open files"; false; }'
	deploy jail '/bin/busybox chroot / /bin/busybox true'
}

step_containerd() { swap containerd@2.4 files; }

step_crio() {
	swap cri-o jail
	reach
}

run_steps create containerd crio delete
