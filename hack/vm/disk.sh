#!/usr/bin/env bash
# disk.sh DIR builds the VM image that run.sh boots: Debian 13 with cgroup v2, systemd, AppArmor,
# Docker Engine and Podman. The SSH key DIR/key logs in as root or "dev". ARCH is amd64 or arm64.
set -euo pipefail
"$(dirname "$0")/../need.sh" qemu-system-x86_64=qemu-system-x86 ssh=openssh-client mke2fs=e2fsprogs mmdebstrap=mmdebstrap
mkdir -p "$1"
cd "$1"
dir=$PWD
trap 'rm -rf root root.tar disk.new' EXIT

packages=systemd-sysv,linux-image-cloud-$ARCH,docker.io,docker-cli,openssh-server,iproute2,iptables,nftables,ca-certificates
packages+=,kmod,udev,dbus,dbus-user-session,curl,jq,procps,netbase,apparmor,systemd-resolved,busybox-static,uidmap,rootlesskit,slirp4netns
packages+=,git,redis-tools,gcc,libc6-dev # for the specs
[[ $ARCH != amd64 ]] || packages+=,podman,crun,netavark,aardvark-dns,passt
if [[ -e disk.raw && $(cat packages 2>/dev/null) == "$packages" ]]; then
	exit
fi

# set_up ROOT configures an unpacked root file system for booting.
set_up() {
	local root=$1
	echo vm >"$root/etc/hostname"
	printf '127.0.0.1 localhost vm\n::1 localhost\n' >"$root/etc/hosts"
	printf '[Match]\nName=en* eth*\n[Network]\nDHCP=ipv4\n' >"$root/etc/systemd/network/10.network"
	printf '/dev/vda / ext4 defaults,noatime 0 1\nLABEL=kluster /mnt ext4 ro,nofail 0 0\n' >"$root/etc/fstab"
	chroot "$root" systemctl enable systemd-networkd ssh docker
	chroot "$root" useradd --create-home --shell /bin/bash --groups docker dev
	for home in /root /home/dev; do
		install -d -m 700 "$root$home/.ssh"
		install -m 600 "$dir/key.pub" "$root$home/.ssh/authorized_keys"
	done
	chroot "$root" chown -R dev: /home/dev/.ssh
}

[[ -e key ]] || ssh-keygen -q -t ed25519 -N '' -f key
mmdebstrap --variant=minbase --mode=root --architectures="$ARCH" --include="$packages" trixie root.tar
mkdir root
tar -xf root.tar -C root
set_up root
cp root/boot/vmlinuz-* vmlinuz
cp root/boot/initrd.img-* initrd
truncate -s 48G disk.new
mke2fs -q -t ext4 -d root disk.new
mv disk.new disk.raw
echo "$packages" >packages
