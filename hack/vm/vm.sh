#!/usr/bin/env bash
# vm.sh KIND... boots a Debian VM and creates, uses and deletes a cluster there, once for each kind. These
# are the platforms on which the suites do not run (see specs.sh). The VM's disk stays in bin/vm, so that node
# images are loaded once. NODES is the number of nodes for use.sh, and STEPS selects steps of arm64.sh.
# KLUSTER is the kluster binary. ICOUNT=1 prevents timeouts on a busy host (see run.sh).
#
#   - "user": On Debian's Docker, as a member of the "docker" group: creates a cluster, loads an image,
#     connects to a Service, then restarts and deletes the cluster.
#   - "desktop": Imitates Docker Desktop and Colima. The VM has 2 GiB, and its clock is two hours behind.
#     kluster runs outside it, with only Docker's socket and the published ports: it refuses three control
#     plane nodes, and uses one for a load, a host port, a reset, "export logs", a stop and start, and a
#     lease.
#   - "rootless", "userns": The same steps with rootless Docker or userns-remap.
#   - "podman", podman-rootless: The provider contract test, and then the same steps, on Podman.
#   - podman-features: On rootless Podman: a bundle, both kinds of reset, the registry, a host port, a
#     snapshot and its restore, every fault, growth to three control plane nodes, and the loss of one.
#   - "kvm": With nested virtualization: a pod boots a kernel through the node's /dev/kvm, which is the device
#     that Kata uses. Kata itself does not run.
#   - arm64: In an arm64 VM: assembles the node image from a cross-compiled test bed, creates a cluster, loads
#     an image and connects through a host port.
#
# Without KVM, a create takes about three minutes and a run up to an hour, and podman-features uses
# QEMU's -icount. The VM's clock then advances one nanosecond per instruction, so etcd's default timeouts work
# however slow the emulator is. Reported times follow that clock. On a busy host, set ICOUNT=1 to use it for
# every run.
set -euo pipefail
cd "$(dirname "$0")/../.."
source hack/vm/machine.sh
kluster=${KLUSTER:-bin/kluster}
kinds=(user desktop rootless userns kvm arm64 podman podman-rootless podman-features)
bed_address=127.0.0.1:2280 # of the test bed, on the host and in the VM

for kind in "$@"; do
	if [[ " ${kinds[*]} " != *" $kind "* ]]; then
		echo "error: unknown kind $kind: must be one of ${kinds[*]}" >&2
		exit 2
	fi
done

hack/need.sh /bin/busybox=busybox-static
image=$("$kluster" build node-image)
bed=''

# stop ends the VM and the test bed.
stop() {
	power_off
	if [[ -n $bed ]]; then
		kill "$bed"
		wait "$bed"
	fi
	[[ ${#isolated[@]} == 0 ]] || kill "$namespace"
	bed='' forwards=() isolated=()
}
trap stop EXIT

# pack_guest writes the files of an image with the host's QEMU, the VM's kernel, and an initrd that prints a line.
pack_guest() {
	local root=$VM_DIR/tools/guest qemu
	qemu=$(command -v qemu-system-x86_64)
	mkdir -p "$root/initrd"
	ldd "$qemu" | grep -o '/[^ ]*' | xargs cp -L --parents -t "$root" "$qemu" /usr/share/seabios/bios-256k.bin \
		/usr/share/qemu/{linuxboot_dma,kvmvapic}.bin
	cp "$VM_DIR/vmlinuz" "$root/"
	cp /bin/busybox "$root/initrd/"
	echo busybox | env -C "$root/initrd" /bin/busybox cpio -o -H newc >"$root/initrd.cpio"
}

# emulate_arm64 lets the host run arm64 binaries, which installing Debian's packages requires.
emulate_arm64() {
	hack/need.sh qemu-system-aarch64=qemu-system-arm qemu-aarch64-static=qemu-user-static update-binfmts=binfmt-support arch-test=arch-test
	arch-test arm64 >/dev/null || update-binfmts --enable qemu-aarch64
}

# serve_bed starts the test bed, and builds kluster as for a release, because the VM has no Go.
serve_bed() {
	local pins
	go build -o "$VM_DIR/" ./hack/testbed
	go run ./hack/carry -o "$VM_DIR/carry" -arch "$ARCH" kluster-node kluster-oci kluster-containerd kluster-images
	GOARCH=$ARCH go build -overlay "$VM_DIR/carry/overlay.json" -o "$VM_DIR/tools/" ./cmd/kluster
	coproc BED { exec "$VM_DIR/testbed" -listen "$bed_address" -arch "$ARCH"; }
	bed=$BED_PID forwards=(-R "$bed_address:$bed_address")
	read -r _ _ pins <&"${BED[0]}"
	cp "${pins#*=}" "$VM_DIR/tools/pins"
}

# pack KIND writes the VM's second disk: the node image, a bundle with more images, or what
# downloading from the test bed takes.
pack() {
	rm -rf "$VM_DIR/tools" "$VM_DIR/tools.raw"
	mkdir "$VM_DIR/tools"
	if [[ $1 == arm64 ]]; then
		serve_bed
	elif [[ $1 == podman-features ]]; then
		"$kluster" bundle save "$VM_DIR/tools/bundle.tar" --no-e2e
	else
		docker save "$image" >"$VM_DIR/tools/node.tar" # with -o, only root could read it
	fi
	[[ $1 != kvm ]] || pack_guest
	if [[ $1 == podman* ]]; then
		CGO_ENABLED=0 go test -tags integration -c -o "$VM_DIR/tools/provider.test" ./provider/docker
		CGO_ENABLED=0 go build -o "$VM_DIR/tools/" ./internal/cluster/providertest/testnode
	fi
	truncate -s 4G "$VM_DIR/tools.raw"
	mke2fs -q -t ext4 -L kluster -d "$VM_DIR/tools" "$VM_DIR/tools.raw"
	rm -r "$VM_DIR/tools"
}

# isolate makes the VM and its clients use a network namespace that has no routes.
isolate() {
	read -r namespace < <(unshare --net sh -c 'ip link set lo up && echo $$ && exec sleep infinity')
	isolated=(nsenter --net --target "$namespace")
}

# use_from_outside runs desktop.sh on this host, with the VM's clock two hours behind.
use_from_outside() {
	in_vm root "docker image inspect $image >/dev/null 2>&1 || docker load -q -i /mnt/node.tar"
	in_vm root "date --set '2 hours ago'"
	KEY=$VM_DIR/key PATH=$(dirname "$(realpath "$kluster")"):$PATH KLUSTER_PROVIDER=docker \
		"${isolated[@]}" bash -c "$(cd hack/vm && cat lib.sh desktop.sh)"
}

# boot KIND starts the VM and installs kluster.
boot() {
	local icount=${ICOUNT:-} memory=${MEMORY:-8G} nested=''
	[[ $1 != desktop ]] || memory=2G
	[[ $1 != podman-features ]] || icount=1
	[[ $1 != kvm ]] || nested=1
	NESTED=$nested ICOUNT=$icount MEMORY=$memory power_on -drive file=tools.raw,format=raw,if=virtio,cache=unsafe
	if [[ -n $bed ]]; then
		in_vm root install /mnt/kluster /usr/local/bin/
		return
	fi
	in_vm root 'cat >/usr/local/bin/kluster && chmod 755 /usr/local/bin/kluster' <"$kluster"
	in_vm root kluster delete --all # a failed run's cluster would slow down rootless Docker too
}

# engine KIND configures and starts the container engine.
engine() {
	case $1 in
	userns) in_vm root 'mkdir -p /etc/docker && echo "{\"userns-remap\": \"default\"}" >/etc/docker/daemon.json && systemctl restart docker' ;;
	rootless) in_vm root bash -s <hack/vm/rootless.sh ;;
	podman*) in_vm root bash -s <hack/vm/podman.sh ;;
	*) in_vm root '! rm /etc/docker/daemon.json 2>/dev/null || systemctl restart docker' ;;
	esac
}

for kind in "$@"; do
	user=dev host=unix:///var/run/docker.sock scripts=(use.sh) provider=docker began=$SECONDS
	VM_DIR=$PWD/bin/vm
	export ARCH=amd64
	if [[ $kind == arm64 ]]; then
		ARCH=arm64 VM_DIR+=/arm64 scripts=(arm64.sh)
		emulate_arm64
	fi
	[[ $kind != kvm ]] || scripts=(kvm.sh)
	[[ $kind != podman* ]] || scripts=(contract.sh use.sh) provider=podman
	[[ $kind != podman-features ]] || scripts=(features.sh)
	[[ $kind != podman ]] || user=root
	[[ $kind != rootless ]] || host=unix:///run/user/1000/docker.sock
	echo "vm: as $kind"
	hack/vm/disk.sh "$VM_DIR"
	pack "$kind"
	[[ $kind != desktop ]] || isolate
	boot "$kind"
	engine "$kind"
	if [[ $kind == desktop ]]; then
		use_from_outside
	else
		# Read the whole script first, so that none of its commands can consume the rest from stdin.
		# shellcheck disable=SC2016 # the VM's shell expands it
		in_vm "$user" "KLUSTER_PROVIDER=$provider DOCKER_HOST=$host IMAGE=$image NODES=${NODES:-1} STEPS='${STEPS:-}' BED=$bed_address" 'bash -c "$(cat)"' < <(cd hack/vm && cat lib.sh "${scripts[@]}")
	fi
	stop
	echo "vm: $kind passed in $((SECONDS - began)) s"
done
