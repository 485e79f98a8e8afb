# shellcheck shell=sh
# Installs Debian packages in a container without a network. kluster downloads the files, and
# apt verifies them against the archive's signature. Usage: MODE PACKAGE...
#   plan-install, plan-extract   print the URI and sha256 of each file that is needed
#   install, extract             print the resulting root file system as a tar stream
# $INPUT holds the package lists for a plan, and otherwise the packages.
# The working directory must be the root directory, as it is in a container by default.
mode=$1
shift
export DEBIAN_FRONTEND=noninteractive LC_ALL=C
printf '%s' "$SOURCES" > "$INPUT/sources.list"
mkdir -p "$INPUT/lists/partial"
# The clock of a VM falls behind while its host sleeps, so accept package lists from the future.
apt() {
  apt-get -qq -y --no-install-recommends -o Dir::Etc::SourceList="$INPUT/sources.list" -o Dir::Etc::SourceParts=- \
    -o Dir::State::Lists="$INPUT/lists" -o Dir::Cache::pkgcache="$INPUT/pkgcache.bin" -o APT::Sandbox::User=root \
    -o APT::Update::Error-Mode=any -o Acquire::By-Hash=no -o Acquire::Languages=none -o Acquire::Max-FutureTime=31536000 \
    -o Acquire::GzipIndexes=false -o Acquire::ForceHash=SHA256 -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-unsafe-io "$@"
}
pack() { tar --create --sort=name --numeric-owner --xattrs --xattrs-include=security.capability "$@"; }

case $mode in
plan-install)
  apt update >&2
  apt --print-uris dist-upgrade "$@" # with the base image's security updates
  ;;
plan-extract)
  apt update >&2
  apt --print-uris download "$@"
  ;;
install)
  apt install "$INPUT"/*.deb >&2
  # Empty directories stand in for the mount points: tar fails if /sys changes while it runs.
  mkdir "$INPUT/dev" "$INPUT/proc" "$INPUT/sys"
  # On fuse-overlayfs, a directory reports its old ctime after a copy-up until it is listed. tar
  # would take the new ctime for a change, and fail.
  find . -xdev -type d >/dev/null
  # Leave out the root directory itself and its hidden files: kluster renews the container's lease
  # in one of them, which tar would take for a change.
  # On Fedora and RHEL, Podman mounts the host's subscription keys at /run/secrets.
  pack --anchored --exclude=./dev --exclude=./proc --exclude=./sys --exclude=".$INPUT" \
    --exclude=./run/.containerenv --exclude=./run/secrets \
    --exclude=./etc/hosts -C "$INPUT" dev proc sys -C "$PWD" ./*
  ;;
extract)
  mkdir -p "$INPUT/root/var/lib/dpkg"
  for deb in "$INPUT"/*.deb; do
    dpkg-deb --extract "$deb" "$INPUT/root"
    # shellcheck disable=SC2016 # dpkg-deb expands the fields
    dpkg-deb --show --showformat='Package: ${Package}\nVersion: ${Version}\nStatus: install ok installed\n\n' "$deb" >> "$INPUT/root/var/lib/dpkg/status"
  done
  pack -C "$INPUT/root" .
  ;;
esac
