#!/usr/bin/env bash
# run.sh DIR [QEMU_FLAG...] boots the VM built by disk.sh, with KVM if available and emulated
# otherwise. The VM accepts SSH on 127.0.0.1:2222 and logs to DIR/console.log. The script exits when
# the VM does. ICOUNT=1 ties an emulated VM's clock to its instruction count. ARCH is amd64 or arm64.
# NESTED=1 gives an emulated amd64 VM KVM of its own.
#
# SLOWDOWN=N makes an emulated VM's clock N times slower. Its CPUs then seem N times faster, so the
# timeouts of Kubernetes and of the specs hold, and periodic work takes less of them.
set -euo pipefail
cd "$1"
# Newer CPU features are slow to emulate, and so is every x86 clock source except the TSC.
case $ARCH in
amd64) system=x86_64 board=pc cpu=Westmere console=ttyS0 kernel=tsc=reliable ;;
arm64) system=aarch64 board=virt,gic-version=3 cpu=neoverse-n1 console=ttyAMA0 kernel= ;;
esac
[[ -z ${NESTED:-} ]] || cpu=EPYC,+svm,+npt # QEMU emulates only AMD's virtualization
accel=(-accel 'tcg,thread=multi,tb-size=1024' -cpu "$cpu" -smp 2) kernel+=' mitigations=off init_on_alloc=0'
# One instruction then takes one nanosecond, so etcd's heartbeats are on time however slow the host is. It uses one thread.
[[ -z ${ICOUNT:-} ]] || accel=(-accel 'tcg,tb-size=1024' -cpu "$cpu" -smp 1 -icount shift=0 -rtc clock=vm)
clock=()
[[ ${SLOWDOWN:-1} == 1 ]] || clock=(faketime -m -f "+0 x$(awk "BEGIN { print 1 / $SLOWDOWN }")")
# Without the CPU's support, /dev/kvm runs only paravirtualized kernels.
if [[ -w /dev/kvm && $system == "$(uname -m)" ]] && { [[ $ARCH == arm64 ]] || grep -qwE 'vmx|svm' /proc/cpuinfo; }; then
	accel=(-accel kvm -cpu host -smp 2) kernel='' clock=()
fi
exec "${clock[@]}" "qemu-system-$system" -machine "$board" "${accel[@]}" -m "${MEMORY:-8G}" \
	-kernel vmlinuz -initrd initrd -append "root=/dev/vda rw console=$console net.ifnames=0 quiet $kernel" \
	-drive file=disk.raw,format=raw,if=virtio,cache=unsafe \
	-netdev user,id=n0,hostfwd=tcp:127.0.0.1:2222-:22 -device virtio-net-pci,netdev=n0,romfile= \
	-uuid 6b6c7573-7465-4272-8000-000000000001 -device virtio-rng-pci -display none -serial file:console.log -no-reboot "${@:2}"
