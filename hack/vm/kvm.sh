#!/usr/bin/env bash
# kvm.sh runs in a VM with nested virtualization. A pod boots a kernel through the /dev/kvm that every node gets
# when it boots, and that Kata uses. The node is not privileged, and is created without --device.
set -euo pipefail

step_create() {
	[[ -c /dev/kvm ]]
	kluster delete --all
	docker image inspect "$IMAGE" >/dev/null 2>&1 || docker load -q -i /mnt/node.tar
	kluster create --oci-runtime kata --dry-run 2>&1 | (! grep /dev/kvm) # the check for Kata finds the device
	kluster create --image "$IMAGE" --wait 40m
	tar -C /mnt/guest -c . | docker import - vm/guest:1
	kluster load vm/guest:1
}

step_boot() {
	local script='/busybox dmesg | /busybox grep Hypervisor; /busybox poweroff -f'
	kubectl run guest --image=vm/guest:1 --restart=Never --privileged --command -- \
		qemu-system-x86_64 -accel kvm -cpu host -m 256 -nodefaults -display none -serial stdio -no-reboot -L /usr/share/seabios -L /usr/share/qemu \
		-kernel /vmlinuz -initrd /initrd.cpio -append "console=ttyS0 quiet panic=-1 rdinit=/busybox -- sh -c \"$script\""
	kubectl wait pod guest --for=jsonpath='{.status.containerStatuses[0].state.terminated}' --timeout=15m
	kubectl logs guest | tee /dev/stderr | grep 'Hypervisor detected: KVM'
}

run_steps create boot delete
