# shellcheck shell=bash
# Unpacks the archive on stdin, and builds a kustomization in it. The arguments are its directory, and
# then pairs of a symbolic link and its target. A link comes before those below it.
set -euo pipefail
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
tar -xf - -C "$root"
kustomization=$root$1
shift
while (($# > 0)); do
	if [ ! -e "$root$1" ]; then
		mkdir -p "$root${1%/*}"
		ln -s "$root$2" "$root$1"
	fi
	shift 2
done
kubectl kustomize "$kustomization"
