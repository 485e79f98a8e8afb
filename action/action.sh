#!/usr/bin/env bash
# action.sh installs kluster and creates a cluster. action.yml passes the inputs as environment
# variables. The GitHub runner sets RUNNER_TEMP, RUNNER_TOOL_CACHE, GITHUB_PATH, GITHUB_ENV and
# GITHUB_OUTPUT.
set -euo pipefail

releases=${KLUSTER_RELEASES:-https://github.com/kluster-project/kluster/releases/download}
kubernetes=${KUBERNETES_RELEASES:-https://dl.k8s.io/release}
home=$RUNNER_TEMP/kluster

fail() {
	echo "::error title=kluster::$1"
	exit 1
}

# fetch URL... downloads files into $home.
fetch() {
	local url
	for url in "$@"; do
		curl -fsSL --retry 3 -o "$home/${url##*/}" "$url" || fail "cannot download $url"
	done
}

install_kluster() {
	local file=kluster_${VERSION}_linux_$arch.tar.gz
	fetch "$releases/$VERSION/$file" "$releases/$VERSION/checksums.txt"
	(cd "$home" && sha256sum --quiet --check --ignore-missing checksums.txt) || fail "$file does not match checksums.txt"
	tar -xzf "$home/$file" -C "$home"
	rm "$home/$file"
}

install_kubectl() {
	local url=$kubernetes/$KUBECTL_VERSION/bin/linux/$arch/kubectl
	fetch "$url" "$url.sha256"
	sha256sum --quiet --check <<<"$(<"$home/kubectl.sha256")  $home/kubectl" || fail "kubectl does not match $url.sha256"
	install -m 755 "$home/kubectl" "$home/bin/"
}

# install_kind installs kluster as kind for later steps: on the PATH, and in the runner's tool
# cache, where helm/kind-action looks for it.
install_kind() {
	local dir cache=$RUNNER_TOOL_CACHE/kind/$KIND_VERSION
	for dir in "$home/bin" "$cache/$arch/kind/bin" "$cache/$(uname -m)/kind/bin"; do
		mkdir -p "$dir"
		rm -f "$dir/kind" # a self-hosted runner may have cached the real kind
		kluster kind install "$dir"
	done
	echo "KLUSTER_KIND_VERSION=${KIND_VERSION#v}" >>"$GITHUB_ENV"
}

# pull_image IMAGE pulls a missing node image. kind's images are skipped: kluster reads only their tag.
pull_image() {
	[[ ${1#docker.io/} == kindest/node:* ]] || docker image inspect "$1" >/dev/null 2>&1 || docker pull --quiet "$1"
}

create_cluster() {
	local flags
	read -rd '' -a flags <<<"${ARGS:-}" || true # read fails at EOF without a NUL
	[[ -z ${CONFIG:-} ]] || flags+=(--config "$CONFIG")
	[[ -z ${CLUSTER_NAME:-} ]] || flags+=(--name "$CLUSTER_NAME")
	if [[ -n ${NODE_IMAGE:-} ]]; then
		pull_image "$NODE_IMAGE"
		flags+=(--image "$NODE_IMAGE")
	fi
	[[ -z ${WAIT:-} ]] || flags+=(--wait "$WAIT")
	[[ -z ${KUBECONFIG_FILE:-} ]] || flags+=(--kubeconfig "$KUBECONFIG_FILE")
	[[ ${VERBOSITY:-0} == 0 ]] || flags+=(--verbose)
	if [[ ${REGISTRY:-} == true ]]; then
		flags+=(--registry)
		echo "LOCAL_REGISTRY=localhost:5001" >>"$GITHUB_OUTPUT"
	fi
	CLUSTER_NAME=$(kluster create "${flags[@]}")
	echo "cluster_name=$CLUSTER_NAME" >>"$GITHUB_OUTPUT"
}

# Default to the action's own version. The runner checks the action out to
# OWNER/REPOSITORY/REF/action. If REF is a commit or a branch, use the last release before it.
ref=$(basename "$(dirname "$ACTION_PATH")")
[[ $ref =~ ^v[0-9]+\.[0-9]+\.[0-9]+ ]] || ref=$(<"$ACTION_PATH/VERSION")
VERSION=${VERSION:-$ref}
if ! [[ $VERSION =~ ^v[0-9]+\.[0-9]+\.[0-9]+ ]]; then
	fail "\"$VERSION\" is not a kluster release: set the version input to a tag such as v1.2.3"
fi
case $(uname -sm) in
"Linux x86_64") arch=amd64 ;;
"Linux aarch64") arch=arm64 ;;
*) fail "unsupported platform $(uname -sm): use a Linux x64 or arm64 runner" ;;
esac

mkdir -p "$home/bin"
install_kluster
export PATH=$home/bin:$PATH
echo "$home/bin" >>"$GITHUB_PATH"
kluster version
if [[ -n ${KUBECTL_VERSION:-} ]]; then
	install_kubectl
fi
if [[ -n ${KIND_VERSION:-} ]]; then
	install_kind
fi
if [[ ${INSTALL_ONLY:-} == true ]]; then
	exit
fi
create_cluster
if [[ -z ${KUBECTL_VERSION:-} ]]; then
	kluster kubectl --cluster "$CLUSTER_NAME" --save "$home/bin/kubectl"
fi
