#!/usr/bin/env bash
# docker29.sh runs in the VM as root. It replaces Debian's Docker binaries with those on the second
# disk, and selects the containerd image store, as a new installation of that version does.
set -euo pipefail

systemctl stop docker.socket docker containerd
install /mnt/dockerd /mnt/docker-proxy /mnt/runc /usr/sbin/
install /mnt/containerd /mnt/containerd-shim-runc-v2 /usr/bin/
mkdir -p /etc/docker
echo '{"features": {"containerd-snapshotter": true}}' >/etc/docker/daemon.json
systemctl start docker
