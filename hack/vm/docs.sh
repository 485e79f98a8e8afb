# shellcheck shell=bash
# Runs the start of the docs suite, whose private Docker daemon must work beside systemd and its containerd.
set -euo pipefail
[[ -S /run/containerd/containerd.sock ]]
cd /mnt/test/docs
# Debian 13 keeps /tmp in memory.
TMPDIR=/var/tmp KLUSTER_INTEGRATION=1 KLUSTER_BIN=/usr/local/bin/kluster ./docs.test -ginkgo.v -ginkgo.silence-skips \
	-ginkgo.focus 'create --name script' -node-archive /mnt/node.tar
