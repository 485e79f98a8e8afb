# shellcheck shell=bash
# Runs the pool suite's application on cgroup v2, where systemd manages the cgroups of pods.
set -euo pipefail
[[ $(stat --file-system --format %T /sys/fs/cgroup) == cgroup2fs ]]
engine image inspect "$IMAGE" >/dev/null 2>&1 || engine load --quiet --input /mnt/node.tar
KLUSTER_INTEGRATION=1 KLUSTER_BIN=/usr/local/bin/kluster /mnt/pool.test -test.run TestPool \
	-ginkgo.v -ginkgo.silence-skips -ginkgo.focus 'its seed on containerd' -app-dir /mnt
