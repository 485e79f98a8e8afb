#!/usr/bin/env bash
# vm.sh KIND... boots a Debian VM and creates, uses and deletes a cluster there, once for each kind.
# The VM's disk stays in bin/vm, so that node images are loaded once.
# NODES is the number of nodes for use.sh, and STEPS selects steps of newest.sh, migration.sh and arm64.sh.
# KLUSTER is the kluster binary. ICOUNT=1 prevents timeouts on a busy host (see run.sh).
#
#   - "root", "user": As root or as a member of the "docker" group: creates a cluster, loads an image,
#     connects to a Service, then restarts and deletes the cluster.
#   - "privileged": Runs a pod on a node with --privileged, on rootful Docker.
#   - "desktop": Imitates Docker Desktop and Colima. The VM has 2 GiB, and its clock is two hours behind.
#     kluster runs outside it, with only Docker's socket and the published ports: it refuses three control
#     plane nodes, and uses one for a load, a host port, a reset, "export logs", a stop and start, and a
#     lease.
#   - "rootless", "userns": The same steps with rootless Docker or userns-remap.
#   - "podman", podman-rootless: The provider contract test, and then the same steps, on Podman.
#   - podman-features: On rootless Podman: a bundle, both kinds of reset, the registry, a host port, a
#     snapshot and its restore, every fault, growth to three control plane nodes, and the loss of one.
#   - "leases": Takes six leases of the "pool" suite's application on cgroup v2.
#   - "docs": Runs the "docs" suite's spec of one create, on a private Docker daemon beside systemd.
#   - "newest": With Docker 29 from hack/tools/docker, the containerd image store and no Go: assembles the
#     node image from the test bed, then runs a pod with "hostUsers: false", a reset with pods, "component
#     set", a snapshot with its restore, and a runtime swap. "STEPS='swap delete'" repeats steps on the
#     cluster that a failed run left.
#   - "migration": From the test bed: creates a cluster with containerd 1.7, and swaps it to 2.4 and to CRI-O.
#     Each swap must name the one workload that it breaks.
#   - node-suite: Specs of the node suite, including those about cgroups, with the test binary from the test
#     bed's archive.
#   - "kvm": With nested virtualization: a pod boots a kernel through the node's /dev/kvm, which is the device
#     that Kata uses. Kata itself does not run.
#   - arm64: In an arm64 VM: assembles the node image from a cross-compiled test bed, creates a cluster, loads
#     an image and connects through a host port.
#   - "pods": Creates a node that runs as a pod of another cluster.
#   - "ha": Creates three control plane nodes, runs the smoke suite, kills one node, deploys a workload and
#     starts the node again.
#
# Without KVM, a create takes about three minutes and a run up to an hour, and "ha" and podman-features use
# QEMU's -icount. The VM's clock then advances one nanosecond per instruction, so etcd's default timeouts work
# however slow the emulator is. Reported times follow that clock. On a busy host, set ICOUNT=1 to use it for
# every run.
set -euo pipefail
cd "$(dirname "$0")/../.."
kluster=${KLUSTER:-bin/kluster}
kinds=(root user privileged desktop rootless userns pods ha leases docs newest migration node-suite kvm arm64 podman podman-rootless podman-features)
bed_address=127.0.0.1:2280 # of the test bed, on the host and in the VM

for kind in "$@"; do
	if [[ " ${kinds[*]} " != *" $kind "* ]]; then
		echo "error: unknown kind $kind: must be one of ${kinds[*]}" >&2
		exit 2
	fi
done

image=$("$kluster" build node-image)
machine='' bed=''
isolated=() # a command that enters the VM's network namespace, if it has its own

# stop ends the VM and the test bed. The VM's disk stays intact, so that a failed step can be repeated.
stop() {
	if [[ -n $machine ]]; then
		in_vm root sync || true
		in_vm root systemctl poweroff || kill "$machine" 2>/dev/null || true
		wait "$machine" || true
	fi
	if [[ -n $bed ]]; then
		kill "$bed"
		wait "$bed"
	fi
	[[ ${#isolated[@]} == 0 ]] || kill "$namespace"
	machine='' bed='' isolated=()
}
trap stop EXIT

# pack_docker compiles Docker 29. It needs a newer containerd and runc than Debian's, so it gets the node image's.
pack_docker() {
	local binary
	go build -C hack/tools/docker -ldflags '-X github.com/moby/moby/v2/dockerversion.Version=29.8.0' -o "$vm/tools/" tool
	for binary in bin/containerd bin/containerd-shim-runc-v2 sbin/runc; do
		docker run --rm --entrypoint cat "$image" "/usr/local/$binary" >"$vm/tools/${binary#*/}"
	done
}

# pack_guest writes the files of an image with the host's QEMU, the VM's kernel, and an initrd that prints a line.
pack_guest() {
	local root=$vm/tools/guest qemu
	qemu=$(command -v qemu-system-x86_64)
	mkdir -p "$root/initrd"
	ldd "$qemu" | grep -o '/[^ ]*' | xargs cp -L --parents -t "$root" "$qemu" /usr/share/seabios/bios-256k.bin \
		/usr/share/qemu/{linuxboot_dma,kvmvapic}.bin
	cp "$vm/vmlinuz" "$root/"
	cp /bin/busybox "$root/initrd/"
	echo busybox | env -C "$root/initrd" /bin/busybox cpio -o -H newc >"$root/initrd.cpio"
}

# emulate_arm64 lets the host run arm64 binaries, which installing Debian's packages requires.
emulate_arm64() {
	hack/need.sh qemu-system-aarch64=qemu-system-arm qemu-aarch64-static=qemu-user-static update-binfmts=binfmt-support arch-test=arch-test
	arch-test arm64 >/dev/null || update-binfmts --enable qemu-aarch64
}

# serve_bed [PART...] starts the test bed, and builds kluster as for a release, because the VM has no Go.
serve_bed() {
	local pins
	go build -o "$vm/" ./hack/testbed
	go run ./hack/carry -o "$vm/carry" -arch "$ARCH" kluster-node kluster-oci kluster-containerd kluster-images
	GOARCH=$ARCH go build -overlay "$vm/carry/overlay.json" -o "$vm/tools/" ./cmd/kluster
	coproc BED { exec "$vm/testbed" -listen "$bed_address" -arch "$ARCH" "$@"; }
	bed=$BED_PID
	read -r _ _ pins <&"${BED[0]}"
	cp "${pins#*=}" "$vm/tools/pins"
}

# pack KIND writes the VM's second disk: the node image, a bundle with more images, or what
# downloading from the test bed takes.
pack() {
	rm -rf "$vm/tools" "$vm/tools.raw"
	mkdir "$vm/tools"
	if [[ $1 == ha ]]; then
		"$kluster" bundle save "$vm/tools/bundle.tar"
	elif [[ $1 == newest ]]; then
		pack_docker
		serve_bed cri-dockerd
	elif [[ $1 == migration ]]; then
		serve_bed cri-o containerd@1.7
	elif [[ $1 == node-suite ]]; then
		"$kluster" bundle save "$vm/tools/bundle.tar"
		serve_bed e2e
	elif [[ $1 == arm64 ]]; then
		serve_bed
	elif [[ $1 == podman-features ]]; then
		"$kluster" bundle save "$vm/tools/bundle.tar" --no-e2e
	else
		docker save "$image" >"$vm/tools/node.tar" # with -o, only root could read it
	fi
	if [[ $1 == leases ]]; then
		CGO_ENABLED=0 go test -c -o "$vm/tools/pool.test" ./test/pool
		KLUSTER_INTEGRATION=1 KLUSTER_BIN=$(realpath "$kluster") env -C test/pool "$vm/tools/pool.test" \
			-test.run TestPool -ginkgo.focus 'its seed on containerd' -app-dir "$vm/tools"
	fi
	[[ $1 != kvm ]] || pack_guest
	if [[ $1 == docs ]]; then
		CGO_ENABLED=0 go test -c -o "$vm/tools/test/docs/docs.test" ./test/docs
		cp -r docs "$vm/tools/"
	fi
	if [[ $1 == podman* ]]; then
		CGO_ENABLED=0 go test -tags integration -c -o "$vm/tools/provider.test" ./provider/docker
		CGO_ENABLED=0 go build -o "$vm/tools/" ./provider/providertest/testnode
	fi
	truncate -s 4G "$vm/tools.raw"
	mke2fs -q -t ext4 -L kluster -d "$vm/tools" "$vm/tools.raw"
	rm -r "$vm/tools"
}

# in_vm USER COMMAND... runs a command in the VM.
in_vm() {
	local options=(-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o ConnectTimeout=60)
	[[ -z $bed ]] || options+=(-R "$bed_address:$bed_address")
	"${isolated[@]}" ssh -q -i "$vm/key" -p 2222 "${options[@]}" "$1@127.0.0.1" "${@:2}"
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
	KEY=$vm/key PATH=$(dirname "$(realpath "$kluster")"):$PATH KLUSTER_PROVIDER=docker \
		"${isolated[@]}" bash -c "$(cd hack/vm && cat lib.sh desktop.sh)"
}

# boot KIND starts the VM and installs kluster.
boot() {
	local began=$SECONDS icount=${ICOUNT:-} memory=${MEMORY:-8G} nested=''
	[[ $1 != desktop ]] || memory=2G
	[[ $1 != ha && $1 != podman-features ]] || icount=1
	[[ $1 != kvm ]] || nested=1
	NESTED=$nested ICOUNT=$icount MEMORY=$memory "${isolated[@]}" hack/vm/run.sh "$vm" "$vm/tools.raw" &
	machine=$!
	until in_vm root true; do
		kill -0 "$machine" 2>/dev/null || { echo "error: the VM exited; see $vm/console.log" >&2; exit 1; }
		sleep 2
	done
	echo "vm: boot: $((SECONDS - began)) s"
	if [[ -n $bed ]]; then
		in_vm root install /mnt/kluster /usr/local/bin/
		return
	fi
	in_vm root 'cat >/usr/local/bin/kluster && chmod 755 /usr/local/bin/kluster' <"$kluster"
	[[ $1 == pods ]] || in_vm root kluster delete --all # a failed run's cluster would slow down rootless Docker too
}

# engine KIND configures and starts the container engine.
engine() {
	case $1 in
	userns) in_vm root 'mkdir -p /etc/docker && echo "{\"userns-remap\": \"default\"}" >/etc/docker/daemon.json && systemctl restart docker' ;;
	newest) in_vm root bash -s <hack/vm/docker29.sh ;;
	rootless) in_vm root bash -s <hack/vm/rootless.sh ;;
	podman*) in_vm root bash -s <hack/vm/podman.sh ;;
	*) in_vm root '! rm /etc/docker/daemon.json 2>/dev/null || systemctl restart docker' ;;
	esac
}

for kind in "$@"; do
	user=dev host=unix:///var/run/docker.sock scripts=(use.sh) provider=docker began=$SECONDS
	vm=$PWD/bin/vm
	[[ $kind != newest ]] || vm+=/newest # an older Docker could not use its disk
	export ARCH=amd64
	if [[ $kind == arm64 ]]; then
		ARCH=arm64 vm+=/arm64 scripts=(arm64.sh)
		emulate_arm64
	fi
	[[ ! $kind =~ ^(pods|ha|leases|docs|newest|migration|node-suite|kvm|privileged)$ ]] || scripts=("$kind.sh")
	[[ $kind != podman* ]] || scripts=(contract.sh use.sh) provider=podman
	[[ $kind != podman-features ]] || scripts=(features.sh)
	[[ $kind != root && $kind != podman && $kind != docs ]] || user=root
	[[ $kind != rootless ]] || host=unix:///run/user/1000/docker.sock
	echo "vm: as $kind"
	hack/vm/disk.sh "$vm"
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
