#!/usr/bin/env bash
# engine.sh ensures that Docker is running. If it is not, and the script runs as root on Debian or
# Ubuntu, it installs and starts docker.io. It is idempotent. KLUSTER is the kluster binary, which
# is used to probe Docker. It also checks for the tools that build node images.
set -euo pipefail

kluster=${KLUSTER:-bin/kluster}
log=/var/log/kluster-dockerd.log
pidfile=/var/run/docker.pid
engine= # PID of the dockerd that this script started

# reachable fails only on exit status 4 (unsupported host). Installing Docker would not fix any
# other kluster error.
reachable() {
	local code=0
	"$kluster" -q get clusters -o name >/dev/null 2>&1 || code=$?
	((code != 4))
}

# wait_reachable SECONDS waits for Docker. It gives up early if the dockerd started here exits.
wait_reachable() {
	local deadline=$((SECONDS + $1))
	until reachable; do
		((SECONDS < deadline)) || return 1
		[[ -z $engine ]] || kill -0 "$engine" 2>/dev/null || return 1
		sleep 0.5
	done
}

# give_up HINT prints kluster's error and a hint, and exits.
give_up() {
	"$kluster" -q get clusters -o name >/dev/null || true
	echo "hint: $1" >&2
	exit 4
}

# install_engine also installs fuse-overlayfs, which dockerd falls back to if overlayfs does not
# work. Without it, dockerd would use vfs and copy every layer.
install_engine() {
	command -v dockerd >/dev/null && return
	echo "Docker is not installed: installing docker.io" >&2
	export DEBIAN_FRONTEND=noninteractive
	apt-get update -qq
	apt-get install -y -qq --no-install-recommends docker.io iptables fuse-overlayfs ca-certificates >/dev/null
}

# start_by_hand starts dockerd on hosts without systemd.
start_by_hand() {
	if ! grep -q ' /sys/fs/cgroup' /proc/mounts; then
		mount -t cgroup2 cgroup2 /sys/fs/cgroup
	fi
	echo "starting dockerd (log: $log, pid: $pidfile)" >&2
	setsid dockerd --pidfile "$pidfile" >>"$log" 2>&1 </dev/null &
	engine=$!
}

if [[ ! -x $kluster ]]; then
	echo "error: $kluster does not exist: run make build" >&2
	exit 1
fi
"$(dirname "$0")/source-tools.sh"
reachable && exit 0
if [[ -n ${DOCKER_HOST:-}${DOCKER_CONTEXT:-} ]]; then
	give_up "unset DOCKER_HOST and DOCKER_CONTEXT to use Docker on the host"
fi
if ! command -v dockerd >/dev/null && ! command -v apt-get >/dev/null; then
	give_up "install and start Docker: https://docs.docker.com/get-started/get-docker/"
fi
if ((EUID != 0)); then
	give_up "start Docker and join the docker group, or run this as root"
fi
install_engine
if [[ -d /run/systemd/system ]]; then
	systemctl enable --quiet --now docker
elif [[ ! -e $pidfile ]] || ! wait_reachable 5; then # the package may have started it
	start_by_hand
fi
if ! wait_reachable 60; then
	tail -n 20 "$log" >&2 2>/dev/null || true
	give_up "see $log, or: journalctl -u docker"
fi
