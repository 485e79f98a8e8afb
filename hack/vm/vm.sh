#!/usr/bin/env bash
# vm.sh KIND... boots a Debian 13 machine and makes, uses and deletes a cluster there, once for
# each kind: "root", "user" (of the group docker), "rootless" (an engine without root),
# "userns" (one that maps users) and "pods" (a node that is a pod of another cluster). The machine
# stays in bin/vm, so that node images are loaded once.
# NODES is how many nodes a cluster has, KLUSTER the kluster program.
set -euo pipefail
cd "$(dirname "$0")/../.."
vm=$PWD/bin/vm
kluster=${KLUSTER:-bin/kluster}

hack/vm/disk.sh "$vm"
image=$("$kluster" build node-image)
tools=$vm/${image##*:}.raw
if [[ ! -e $tools ]]; then
	rm -rf "$vm/tools" "$vm"/v*.raw
	mkdir "$vm/tools"
	docker save "$image" >"$vm/tools/node.tar" # docker save -o makes a file for root alone
	truncate -s 3G "$tools.new"
	mke2fs -q -t ext4 -L kluster -d "$vm/tools" "$tools.new"
	mv "$tools.new" "$tools"
	rm -r "$vm/tools"
fi

hack/vm/run.sh "$vm" "$tools" &
machine=$!
trap 'kill "$machine" 2>/dev/null || true' EXIT

# there USER COMMAND... runs a command in the machine.
there() {
	ssh -q -i "$vm/key" -p 2222 -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o ConnectTimeout=20 "$1@127.0.0.1" "${@:2}"
}

began=$SECONDS
until there root true; do
	kill -0 "$machine" 2>/dev/null || { echo "error: the machine has ended; see $vm/console.log" >&2; exit 1; }
	sleep 2
done
echo "vm: boot: $((SECONDS - began)) s"
there root 'cat >/usr/local/bin/kluster && chmod 755 /usr/local/bin/kluster' <"$kluster"
[[ $1 == pods ]] || there root kluster delete --all # one that a failed run left on this engine would slow down the next kind, too

# timed WHAT COMMAND... says how long a step took; it is for the scripts in the machine.
timed() {
	local what=$1 began=$SECONDS
	shift
	"$@"
	echo "vm: $what: $((SECONDS - began)) s"
}

# engine KIND starts that engine, and says how to reach it.
engine() {
	case $1 in
	pods) there root '! rm /etc/docker/daemon.json 2>/dev/null || systemctl restart docker' ;;
	root | user) there root 'rm -f /etc/docker/daemon.json && systemctl restart docker' ;;
	userns) there root 'mkdir -p /etc/docker && echo "{\"userns-remap\": \"default\"}" >/etc/docker/daemon.json && systemctl restart docker' ;;
	rootless) there root bash -s <hack/vm/rootless.sh ;;
	*)
		echo "error: no kind $1: root, user, rootless, userns, pods" >&2
		exit 2
		;;
	esac
}

for kind in "$@"; do
	user=dev host=unix:///var/run/docker.sock script=use
	[[ $kind != pods ]] || script=pods
	[[ $kind != root ]] || user=root
	[[ $kind != rootless ]] || host=unix:///run/user/1000/docker.sock
	echo "vm: as $kind"
	engine "$kind"
	there "$user" "export DOCKER_HOST=$host IMAGE=$image NODES=${NODES:-1}; bash -s" < <(declare -f timed && cat "hack/vm/$script.sh")
done
there root systemctl poweroff || true
wait "$machine"
