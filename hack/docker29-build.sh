#!/usr/bin/env bash
# docker29-build.sh puts Docker 29 in bin/docker29, unless it is there. That version needs a newer
# containerd and runc than Debian's, so it gets the node image's.
set -euo pipefail
cd "$(dirname "$0")/.."
dir=$PWD/bin/docker29
[[ ! $dir/dockerd -nt hack/tools/docker/go.mod ]] || exit 0

hack/engine.sh
hack/need.sh 'docker=docker-cli|docker.io'
image=$("${KLUSTER:-bin/kluster}" build node-image)
mkdir -p "$dir"
for binary in bin/containerd bin/containerd-shim-runc-v2 sbin/runc; do
	docker run --rm --entrypoint cat "$image" "/usr/local/$binary" >"$dir/${binary#*/}"
	chmod +x "$dir/${binary#*/}"
done

echo "compiling Docker 29" >&2
go build -C hack/tools/docker -ldflags '-X github.com/moby/moby/v2/dockerversion.Version=29.8.0' -o "$dir/" tool
touch "$dir/dockerd" # Go leaves an unchanged binary alone
