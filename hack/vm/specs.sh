#!/usr/bin/env bash
# specs.sh COMMAND... runs a command beside a VM like the users' hosts: Debian 13 with cgroup v2, AppArmor
# and Docker 29. In that command, "go test" compiles on the host and runs each test binary in the VM
# (see exec.sh). Needs root.
#
# The VM has the checkout, Go and the build caches at the same paths as the host. Run a suite on the host
# first, so that the VM compiles nothing. Its disk stays in bin/vm/specs, so that images are loaded once.
#
# VM_USER is "dev", an ordinary member of the "docker" group, or "root". SLOWDOWN is described in run.sh.
set -euo pipefail
cd "$(dirname "$0")/../.."
source hack/vm/machine.sh

export ARCH=amd64 VM_DIR=$PWD/bin/vm/specs VM_USER=${VM_USER:-dev} SLOWDOWN=${SLOWDOWN:-4} MEMORY=${MEMORY:-12G}
export KLUSTER_CACHE=${KLUSTER_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/kluster}
mapfile -t shared < <(go env GOROOT GOMODCACHE GOCACHE)
shared+=("$PWD" "$KLUSTER_CACHE")

# share serves the directories over virtiofs, as VM_USER's files. It exits when the VM does.
share() {
	local id=1000 virtiofsd=/usr/lib/qemu/virtiofsd
	[[ $VM_USER != root ]] || id=0
	if [[ ! -x $virtiofsd ]]; then # it has its own package after Debian 12
		virtiofsd=/usr/libexec/virtiofsd
		hack/need.sh "$virtiofsd=virtiofsd"
	fi

	rm -f "$VM_DIR/share.sock"
	# shellcheck disable=SC2016 # the inner shell expands it
	setsid unshare --mount bash -ec 'for dir in "${@:3}"; do mount --bind --mkdir "$dir" "$VM_DIR/share$dir"; done
		exec unshare --map-user "$1" --map-group "$1" --keep-caps \
			"$2" "--socket-path=$VM_DIR/share.sock" -o "source=$VM_DIR/share,cache=always"' \
		share "$id" "$virtiofsd" "${shared[@]}" 2>"$VM_DIR/share.log" &
	until [[ -S $VM_DIR/share.sock ]]; do
		kill -0 $! 2>/dev/null || { cat "$VM_DIR/share.log" >&2; exit 1; }
		sleep 0.1
	done
}

hack/need.sh faketime=faketime
hack/docker29-build.sh
hack/vm/disk.sh "$VM_DIR"
share
trap power_off EXIT
power_on -object "memory-backend-memfd,id=memory,size=$MEMORY,share=on" -machine memory-backend=memory \
	-chardev socket,id=share,path=share.sock -device vhost-user-fs-pci,chardev=share,tag=host
in_vm root bash -s -- "${PWD@Q}" "${shared[@]@Q}" <hack/vm/specs-setup.sh

began=$SECONDS
GOFLAGS="${GOFLAGS:-} -exec=$PWD/hack/vm/exec.sh" GOTMPDIR=$VM_DIR "$@"
echo "vm: passed in $((SECONDS - began)) s"
