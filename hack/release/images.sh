#!/usr/bin/env bash
# images.sh saves this architecture's node images to DIST (default: dist), one for each Kubernetes
# version in VERSIONS (default: all that kluster lists), and creates a cluster from each. If IMAGES
# is set, it then pushes them to that repository, under the tags that kluster pulls and under
# KUBERNETES-ARCH for index.sh, and pulls them without credentials. VERSION is the kluster version.
# The default Kubernetes version also gets an image for each of OTHER_RUNTIMES.
set -euo pipefail
cd "$(dirname "$0")/../.."

arch=$(go env GOARCH)
dist=${DIST:-dist}
other_runtimes=${OTHER_RUNTIMES-cri-o cri-dockerd containerd@1.7}
binary=${KLUSTER:-bin/kluster}
# A tag is the digest of the image's inputs, so the released binary must be the one that computes it.
archive=$dist/kluster_${VERSION:-}_linux_$arch.tar.gz
if [[ -e $archive ]]; then
	mkdir -p bin/release
	tar -xzf "$archive" -C bin/release --strip-components=1 bin/kluster
	binary=bin/release/kluster
fi

cluster=release-$$
work=$(mktemp -d)
export KUBECONFIG=$work/kubeconfig
trap '"$binary" delete "$cluster" >/dev/null 2>&1 || true; rm -rf "$work"' EXIT

fail() {
	echo "error: $1" >&2
	echo "hint: $2" >&2
	exit 1
}
crane() { CGO_ENABLED=0 go -C hack/release tool crane "$@"; }

# Users look for images with downloaded binaries, so only KLUSTER_UPSTREAM=off allows a source build.
source_build=false
[[ ${KLUSTER_UPSTREAM:-} != off ]] || source_build=true
mkdir "$work/bin"
if ! $source_build; then
	printf '#!/bin/sh\necho "a release must not compile: go $*" >&2\nexit 1\n' >"$work/bin/go"
	chmod +x "$work/bin/go"
fi
kluster() { PATH=$work/bin:$PATH "$binary" "$@"; }

# check IMAGE RUNTIME fails unless the image works. IMAGE is an element of "kluster get images -o json".
check() {
	local ref compiled
	ref=$(jq -r .ref <<<"$1")
	compiled=$(jq '.manifest | .unavailable != null or any(.components[]; .name == "kubelet" and (.source | startswith("module ")))' <<<"$1")
	if $compiled && ! $source_build; then
		fail "$ref has compiled components in place of downloads" "remove it: docker rmi $ref"
	fi
	kluster create --name "$cluster" --image "$ref" --runtime "$2"
	kluster delete "$cluster"
}

# pull_anonymously TAG downloads a published image as a user without a login would.
pull_anonymously() {
	DOCKER_CONFIG=$work REGISTRY_AUTH_FILE=$work/none crane pull --format oci "$IMAGES:$1" "$work/pulled" ||
		fail "cannot pull $IMAGES:$1 without credentials" "make the repository public, then run this job again"
	rm -r "$work/pulled"
}

# publish KUBERNETES RUNTIME
publish() {
	local layout=$dist/kluster-node_${1}_${2}_linux_$arch.tar saved listed images image plain
	saved=$(kluster bundle save "$layout" --no-e2e --kubernetes-version "$1" --runtime "$2" -o json)
	listed=$(kluster get images -o json | jq -ec --argjson saved "$saved" '.[] | select(IN(.ref; $saved.images[]))')
	mapfile -t images <<<"$listed"
	for image in "${images[@]}"; do
		check "$image" "$2"
	done
	[[ -n ${IMAGES:-} ]] || return 0

	kluster bundle push "$layout" "$IMAGES"
	for image in "${images[@]}"; do
		pull_anonymously "$(jq -r '.ref | split(":")[-1]' <<<"$image")"
	done
	[[ $2 == containerd ]] || return 0

	# Skip the variant that includes the local registry, which kluster create does not use by default.
	plain=$(jq -ser 'first(.[] | select(all(.manifest.components[]; .name != "registry"))).ref' <<<"$listed")
	crane tag "$IMAGES:${plain##*:}" "$1-$arch"
}

mkdir -p "$dist"
known=$(kluster get versions -o name) # the first is the default
for version in ${VERSIONS:-$known}; do
	publish "$version" containerd
	[[ $version == "${known%%$'\n'*}" ]] || continue
	for runtime in $other_runtimes; do
		publish "$version" "$runtime"
	done
done
