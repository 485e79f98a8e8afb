#!/usr/bin/env bash
# images.sh saves this architecture's node images to dist/, one for each Kubernetes version in
# VERSIONS (default: all that kluster lists). If IMAGES is set, it pushes them to that repository,
# under the tags that kluster pulls and under KUBERNETES-ARCH for index.sh. VERSION is the kluster
# version.
set -euo pipefail
cd "$(dirname "$0")/../.."

arch=$(go env GOARCH)
kluster=${KLUSTER:-bin/kluster}
# A tag is the digest of the image's inputs, so the released binary must be the one that computes it.
archive=dist/kluster_${VERSION:-}_linux_$arch.tar.gz
if [[ -e $archive ]]; then
	mkdir -p bin/release
	tar -xzf "$archive" -C bin/release --strip-components=1 bin/kluster
	kluster=bin/release/kluster
fi
versions=${VERSIONS:-$("$kluster" get versions -o name)}

mkdir -p dist
for version in $versions; do
	layout=dist/kluster-node_${version}_linux_$arch.tar
	saved=$("$kluster" bundle save "$layout" --no-e2e --kubernetes-version "$version" -o json)
	if [[ -n ${IMAGES:-} ]]; then
		"$kluster" bundle push "$layout" "$IMAGES"
		# Skip the variant that includes the local registry, which kluster create does not use by
		# default.
		image=$("$kluster" get images -o json | jq -er --argjson saved "$saved" \
			'first(.[] | select(IN(.ref; $saved.images[]) and all(.manifest.components[]; .name != "registry"))).ref')
		CGO_ENABLED=0 go -C hack/release tool crane tag "$IMAGES:${image##*:}" "$version-$arch"
	fi
done
