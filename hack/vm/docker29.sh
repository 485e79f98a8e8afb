#!/usr/bin/env bash
# docker29.sh runs in the VM as root. It replaces Debian's Docker daemon with the one on the second
# disk, and selects the containerd image store, as a new installation of that version does.
set -euo pipefail

systemctl stop docker.socket docker
install /mnt/dockerd /mnt/docker-proxy /usr/sbin/
mkdir -p /etc/docker
echo '{"features": {"containerd-snapshotter": true}}' >/etc/docker/daemon.json
systemctl start docker
