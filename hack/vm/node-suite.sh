#!/usr/bin/env bash
# node-suite.sh runs in the VM. It runs node suite specs on cgroup v2, with the test binary from the
# archive on the test bed at BED.
set -euo pipefail

export KLUSTER_UPSTREAM=http://$BED KLUSTER_PINS=/mnt/pins
specs=(
	'Kubelet Cgroup Manager'
	'PodOverhead cgroup accounting'
	'Pod SIGKILL'
	'ContainerLogPath'
	'should remove the volume from the node'
	'should launch init container serially before a regular container'
	# These are left out on some hosts with cgroup v1.
	'Summary API when querying /stats/summary should report resource usage'
	'should report container metrics'
	'should enable privileged commands'
)

[[ $(stat -fc %T /sys/fs/cgroup) == cgroup2fs ]]
kluster delete --all
timed "bundle load" kluster bundle load /mnt/bundle.tar
report=$(mktemp -d -p /var/tmp) # it stays on the VM's disk
timed specs kluster e2e run --suite node --label-filter 'NodeConformance && !Serial' --procs 3 --report-dir "$report" "${specs[@]/#/--focus=}"
[[ -z $(docker ps --all --quiet) ]]
