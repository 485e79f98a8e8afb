#!/usr/bin/env bash
# docker29.sh COMMAND... runs a command beside a private, empty Docker 29 with the containerd image
# store. Both run in new namespaces, where that daemon has the default socket, and its dockerd is first
# in PATH. Two daemons cannot share a network namespace, because each owns the DOCKER chains. Needs root.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
binaries=$root/bin/docker29
data=$root/bin/docker29.data

# enter runs as PID 1 of the namespaces, so nothing outlives it.
enter() {
	local resolver
	resolver=$(readlink -m /etc/resolv.conf) # it may be a link into /run
	mount -t tmpfs tmpfs /run
	[[ -e $resolver ]] || install -D /dev/null "$resolver"
	echo "nameserver 10.0.2.3" >/run/resolv.conf # slirp4netns forwards it to the host's
	mount --bind /run/resolv.conf "$resolver"

	export PATH=$binaries:$PATH
	unset DOCKER_HOST DOCKER_CONTEXT
	echo '{}' >/run/daemon.json
	# With setsid, Ctrl-C leaves the daemon to the command's cleanup.
	setsid dockerd --config-file /run/daemon.json --data-root "$data" --feature containerd-snapshotter \
		--exec-opt native.cgroupdriver=cgroupfs >"$binaries.log" 2>&1 </dev/null &
	until curl -fs --unix-socket /run/docker.sock http://docker/_ping >/dev/null; do
		kill -0 $! 2>/dev/null || { cat "$binaries.log" >&2; exit 1; }
		sleep 0.1
	done
	"$@"
}

if ((BASHPID == 1)); then
	enter "$@"
	exit
fi

"$root/hack/need.sh" slirp4netns=slirp4netns curl=curl
"$root/hack/docker29-build.sh"
mkdir "$data" # fails while another run uses it
read -r holder < <(setsid unshare --net sh -c 'echo $$ && exec sleep infinity')
trap 'kill "$holder" "${slirp:-}"; rm -rf --one-file-system "$data"' EXIT
# The tests download Go modules and Debian packages.
exec {ready}< <(exec setsid slirp4netns --configure --disable-host-loopback --ready-fd 3 "$holder" tap0 3>&1 >/dev/null 2>&1)
slirp=$!
read -r -n 1 -u "$ready"
nsenter --net --target "$holder" unshare --mount --pid --fork --kill-child --mount-proc "$0" "$@"
