#!/usr/bin/env bash
# run.sh DIR SECOND_DISK boots the machine of disk.sh, with KVM where there is one, else emulated.
# It answers ssh on port 2222 of the loopback address, writes to DIR/console.log, and ends
# with the machine. ICOUNT=1 ties an emulated machine's clock to its instructions.
set -euo pipefail
cd "$1"
# What newer processors do quickly is slow in the emulator, and so is any clock but the processor's own.
accel=(-accel tcg,thread=multi,tb-size=1024 -cpu Westmere -smp 2) kernel='tsc=reliable mitigations=off init_on_alloc=0'
# One instruction then takes one nanosecond, so etcd's heartbeats are on time however slow the host is. It uses one thread.
[[ -z ${ICOUNT:-} ]] || accel=(-accel tcg,tb-size=1024 -cpu Westmere -smp 1 -icount shift=0 -rtc clock=vm)
[[ ! -w /dev/kvm ]] || accel=(-accel kvm -cpu host -smp 2) kernel=
drive=format=raw,if=virtio,cache=unsafe
exec qemu-system-x86_64 "${accel[@]}" -m "${MEMORY:-8G}" \
	-kernel vmlinuz -initrd initrd -append "root=/dev/vda rw console=ttyS0 net.ifnames=0 quiet $kernel" \
	-drive "file=disk.raw,$drive" -drive "file=$2,$drive" \
	-netdev user,id=n0,hostfwd=tcp:127.0.0.1:2222-:22 -device virtio-net-pci,netdev=n0,romfile= \
	-device virtio-rng-pci -display none -serial file:console.log -no-reboot
