#!/usr/bin/env bash
# recipe.sh times the recipe of docs/ci.md until its cluster is ready: with empty caches, with restored
# caches, and with a release whose image is in a local registry. BEFORE_COMMIT adds that commit with
# empty caches. ROUNDS is the number of runs.
#
# Each job has a Docker daemon without images, and downloads from the test bed and from the host's Go
# module cache. Run it through hack/docker29.sh, because it removes all images.
set -euo pipefail
cd "$(dirname "$0")/../.."
[[ $(docker info --format '{{.DockerRootDir}}') == "$PWD/bin/docker29.data" ]] || { echo "error: run: make bench BENCH=recipe" >&2; exit 2; }

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export KUBECONFIG=$work/kubeconfig

go build -o "$work/" ./hack/testbed github.com/google/go-containerregistry/cmd/registry
coproc BED { exec "$work/testbed" registry; }
read -r _ upstream pins <&"${BED[0]}"
runner=(env -i -C "$work/job" "HOME=$work/job" "PATH=$work/job/bin:$PATH" "GOPROXY=file://$(go env GOMODCACHE)/cache/download" "$upstream" "$pins")

# publish builds kluster as for a release, and pushes its node image.
publish() {
	local port
	go run ./hack/carry -o "$work/carry" -arch "$(go env GOARCH)"
	go build -overlay "$work/carry/overlay.json" -o "$work/release/bin/" ./cmd/kluster
	tar -C "$work/release" -czf "$work/release.tar.gz" bin

	"$work/registry" -port 0 2>"$work/registry.log" &
	until port=$(grep -oP 'serving on port \K\d+' "$work/registry.log"); do sleep 0.1 && kill -0 $!; done
	images=localhost:$port/kluster
	env "$upstream" "$pins" "KLUSTER_CACHE=$work/cache" "$work/release/bin/kluster" bundle save "$work/node.tar" --no-e2e
	"$work/release/bin/kluster" bundle push "$work/node.tar" "$images"
}

# job NAME SCRIPT times a script and a create on a fresh runner, whose home directory stays until the next job.
job() {
	local TIMEFORMAT="recipe: $1: %1R s"
	docker image prune --all --force >/dev/null
	rm -rf "$work/job"
	mkdir "$work/job"
	sync
	time "${runner[@]}" bash -ec "$2; kluster create --nodes 3 --ephemeral"
	bin/kluster delete kluster
}

# from_source COMMIT prints the commands that install it.
from_source() {
	echo "git -C '$PWD' archive --prefix kluster/ $1 | tar -x; make -C kluster install PREFIX=\$HOME"
}

publish
for ((round = 0; round < ${ROUNDS:-3}; round++)); do
	[[ -z ${BEFORE_COMMIT:-} ]] || job "$BEFORE_COMMIT with empty caches" "$(from_source "$BEFORE_COMMIT")"
	job "empty caches" "$(from_source HEAD)"

	# Like actions/cache.
	tar -C "$work/job" -c -I 'zstd -T0 --long=30' -f "$work/caches.tzst" .cache/go-build go/pkg/mod .cache/kluster
	echo "recipe: the caches have $(du -m "$work/caches.tzst" | cut -f1) MB"
	job "restored caches" "tar -x -I 'zstd --long=30' -f ../caches.tzst; $(from_source HEAD)"

	job "a release" "tar -xzf ../release.tar.gz; export KLUSTER_IMAGES=$images"
done
