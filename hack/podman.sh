#!/usr/bin/env bash
# podman.sh COMMAND... runs a command with a private, empty Podman as kluster's provider, and
# first in PATH. It uses Debian 13's Podman, because older hosts have an unsupported version. Needs root.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)/bin/podman

# unpack extracts Podman, and makes its binaries use Debian 13's libraries.
unpack() {
	local libs loader
	rm -rf "$root.new"
	mmdebstrap --quiet --variant=extract --format=directory --include=podman,netavark,aardvark-dns trixie "$root.new"
	libs=usr/lib/$(uname -m)-linux-gnu
	loader=$(basename "$root.new/$libs"/ld-linux*)
	patchelf --set-interpreter "$root/$libs/$loader" --force-rpath --set-rpath "$root/$libs" \
		"$root.new"/usr/bin/{podman,conmon} "$root.new"/usr/lib/podman/{netavark,aardvark-dns}
	mv "$root.new" "$root"
}

[[ -d $root ]] || unpack
dir=$(mktemp -d)
mkdir -p "$dir"/{bin,.config/containers}
cp "$root/etc/containers/policy.json" "$dir/.config/containers/"
cat >"$dir/containers.conf" <<EOF
[containers]
log_driver = "k8s-file"
# Podman's default limits need CAP_SYS_RESOURCE.
default_ulimits = ["nofile=$(ulimit -Hn)", "nproc=$(ulimit -Hu | sed s/unlimited/-1/)"]
[network]
network_config_dir = "$dir/networks"
# Docker drops forwarded packets unless an iptables rule accepts them.
firewall_driver = "iptables"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
lock_type = "file"
tmp_dir = "$dir/tmp"
conmon_path = ["$root/usr/bin/conmon"]
helper_binaries_dir = ["$root/usr/lib/podman"]
EOF
cat >"$dir/bin/podman" <<EOF
#!/bin/sh
exec env -u CONTAINER_HOST HOME="$dir" PODMAN_IGNORE_CGROUPSV1_WARNING=1 CONTAINERS_CONF="$dir/containers.conf" \
	"$root/usr/bin/podman" --root "$dir/data" --runroot "$dir/run" --storage-driver overlay "\$@"
EOF
chmod +x "$dir/bin/podman"
export PATH=$dir/bin:$PATH CONTAINER_HOST=unix://$dir/podman.sock KLUSTER_PROVIDER=podman KLUSTER_TEST_PODMAN=1

# between_nodes OPERATION adds or deletes the rule for pod traffic, which Podman's own rules do not cover.
between_nodes() { iptables "$1" FORWARD -i podman+ -o podman+ -j ACCEPT; }

clean_up() {
	between_nodes --delete || true
	podman rm --all --force --time 0 >/dev/null
	kill "$service" && wait "$service" || true
	umount --quiet "$dir/data/overlay" || true
	rm -rf --one-file-system "$dir"
}

podman system service --time 0 "$CONTAINER_HOST" 2>"$root.log" &
service=$!
trap clean_up EXIT
between_nodes --append
until [[ -S $dir/podman.sock ]]; do
	kill -0 "$service" 2>/dev/null || { cat "$root.log" >&2; exit 1; }
	sleep 0.1
done
"$@"
