#!/usr/bin/env bash
# run.sh DIR SECOND_DISK boots the VM built by disk.sh, with KVM if available and emulated
# otherwise. The VM accepts SSH on 127.0.0.1:2222 and logs to DIR/console.log. The script exits when
# the VM does. ICOUNT=1 ties an emulated VM's clock to its instruction count.
set -euo pipefail
cd "$1"
# Newer CPU features are slow to emulate, and so is every clock source except the TSC.
accel=(-accel 'tcg,thread=multi,tb-size=1024' -cpu Westmere -smp 2) kernel='tsc=reliable mitigations=off init_on_alloc=0'
# One instruction then takes one nanosecond, so etcd's heartbeats are on time however slow the host is. It uses one thread.
[[ -z ${ICOUNT:-} ]] || accel=(-accel 'tcg,tb-size=1024' -cpu Westmere -smp 1 -icount shift=0 -rtc clock=vm)
[[ ! -w /dev/kvm ]] || accel=(-accel kvm -cpu host -smp 2) kernel=
drive='format=raw,if=virtio,cache=unsafe'
exec qemu-system-x86_64 "${accel[@]}" -m "${MEMORY:-8G}" \
	-kernel vmlinuz -initrd initrd -append "root=/dev/vda rw console=ttyS0 net.ifnames=0 quiet $kernel" \
	-drive "file=disk.raw,$drive" -drive "file=$2,$drive" \
	-netdev user,id=n0,hostfwd=tcp:127.0.0.1:2222-:22 -device virtio-net-pci,netdev=n0,romfile= \
	-uuid 6b6c7573-7465-4272-8000-000000000001 -device virtio-rng-pci -display none -serial file:console.log -no-reboot
