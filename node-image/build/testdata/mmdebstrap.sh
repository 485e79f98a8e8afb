#!/bin/sh
# An mmdebstrap for tests: a root with a few files.
echo "$*" >> "$FAKE_DIR/mmdebstrap.log"
for arg; do case $arg in --keyring=*) cp -p "${arg#*=}" "$FAKE_DIR/used.gpg" ;; esac; done
for out; do case $out in *.tar) break ;; esac; done
root=$(mktemp -d)
lib=usr/lib/x86_64-linux-gnu
(cd "$root" && exec mkdir -p bin dev etc/apt lib/x86_64-linux-gnu $lib usr/bin usr/lib/apache2/modules usr/sbin var/lib/dpkg \
  usr/share/doc/busybox-static usr/share/doc/conmon usr/share/doc/crun)
echo secret > "$root/etc/apt/sources.list"
echo root:x:0:0::/root:/bin/sh > "$root/etc/passwd"
echo root:x:0: > "$root/etc/group"
echo 0123456789abcdef > "$root/etc/machine-id"
echo busybox > "$root/usr/bin/busybox"
echo nginx > "$root/usr/sbin/nginx"
echo bash > "$root/usr/bin/bash-static"
echo "busybox of Debian's" > "$root/bin/busybox"
echo httpd > "$root/usr/sbin/apache2"
for name in authz_core dir mpm_event; do
  echo $name > "$root/usr/lib/apache2/modules/mod_$name.so"
done
for name in $lib/libapr-1.so.0 $lib/libaprutil-1.so.0 lib/x86_64-linux-gnu/libexpat.so.1; do
  echo "$name" > "$root/$name"
done
for name in crun conmon; do
  echo $name > "$root/usr/bin/$name"
done
for name in usr/sbin/nft usr/bin/ld.so $lib/libc.so.6 $lib/libedit.so.2 $lib/libjansson.so.4 $lib/libnftables.so.1 $lib/libnftnl.so.11; do
  echo "$name" > "$root/$name"
done
echo yajl > "$root/$lib/libyajl.so.2.1.0"
ln -s libyajl.so.2.1.0 "$root/$lib/libyajl.so.2"
echo glib > "$root/$lib/libglib-2.0.so.0"
case $* in
*--variant=extract*path-exclude=/usr/share/doc/*) ;;
*--variant=extract*) echo 'busybox-static (1:1.37.0-6) unstable; urgency=low' | gzip > "$root/usr/share/doc/busybox-static/changelog.Debian.gz"
  for name in crun conmon; do
    echo "$name (1.2-3) unstable; urgency=low" | gzip > "$root/usr/share/doc/$name/changelog.Debian.gz"
  done ;;
*) printf 'Package: systemd\nStatus: install ok installed\nVersion: 252.1\n\nPackage: gone\nStatus: deinstall ok config-files\nVersion: 1\n' > "$root/var/lib/dpkg/status" ;;
esac
tar -C "$root" -cf "$out" .
rm -rf "$root"
