#!/usr/bin/env bash
# specs-setup.sh CHECKOUT DIRECTORY... runs in the VM as root. It mounts the host's directories, and
# replaces Debian's Docker with version 29 on the containerd image store, like a new installation.
set -euo pipefail
checkout=$1

mount --mkdir -t virtiofs host /host
for dir in "${@:2}"; do
	mount --bind --mkdir "/host$dir" "$dir"
done
chmod o+x /root # the caches may be below it

if ! cmp --silent "$checkout/bin/docker29/dockerd" /usr/sbin/dockerd; then
	systemctl stop docker.socket docker containerd
	install "$checkout"/bin/docker29/{dockerd,docker-proxy,runc} /usr/sbin/
	install "$checkout"/bin/docker29/{containerd,containerd-shim-runc-v2} /usr/bin/
	install -D -m 644 <(echo '{"features": {"containerd-snapshotter": true}}') /etc/docker/daemon.json
fi
systemctl start docker

# What an earlier run has kept or left.
"$checkout/bin/kluster" --quiet delete --all --force
rm -rf /var/tmp/kluster-*

info=$(docker info --format 'Docker {{.ServerVersion}}, cgroup v{{.CgroupVersion}} ({{.CgroupDriver}}), {{.DriverStatus}}, {{.SecurityOptions}}')
echo "vm: $info"
[[ $info == "Docker 29."*"cgroup v2 (systemd)"*io.containerd.snapshotter*apparmor* ]]
