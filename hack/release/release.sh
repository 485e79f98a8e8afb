#!/usr/bin/env bash
# release.sh builds the archives and packages for each of TARGETS in dist/. HEAD must be tagged and
# the work tree clean. The output is reproducible for a given tag and Go version: all timestamps are
# set to the commit time.
set -euo pipefail
cd "$(dirname "$0")/../.."
export LC_ALL=C TZ=UTC
umask 022
shopt -s extglob

version=$(git describe --tags --match 'v*' --exact-match 2>/dev/null || true)
if ! [[ $version =~ ^v[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?$ ]]; then
	echo "error: HEAD has no tag such as v1.2.3" >&2
	echo "hint: make release-tag TAG=v1.2.3, or check out the tag to release" >&2
	exit 2
fi
if [[ -n $(git status --porcelain) ]]; then
	echo "error: the work tree has uncommitted changes: see git status" >&2
	exit 2
fi
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH

tools=$PWD/bin/release
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# binary SYSTEM/ARCH compiles kluster like "make build", but stripped and with the in-node binaries
# embedded. The binary pulls node images from the repository IMAGES, which release-images fills.
binary() {
	GOOS=${1%/*} GOARCH=${1#*/} make --no-print-directory build VERSION="$version" BIN="$work/$1/bin" OVERLAY="$work/carry/overlay.json" \
		LDFLAGS="-s -w -X github.com/kluster-project/kluster/internal/setup.images=${IMAGES:-}"
}

# man_pages DIR generates man pages from docs/cli, which mirrors the command help.
man_pages() {
	local page name
	mkdir -p "$1"
	for page in docs/cli/*.md; do
		name=$(basename "$page" .md)
		name=${name//_/-}
		awk -v name="$name" -v date="$(date -d "@$SOURCE_DATE_EPOCH" +%F)" -v version="$version" \
			-f hack/release/man.awk "$page" | "$tools/go-md2man" | gzip -n9 >"$1/$name.1.gz"
	done
}

# completions BINARY DIR writes the completion scripts to each shell's standard directory.
completions() {
	mkdir -p "$2"/{bash-completion/completions,zsh/site-functions,fish/vendor_completions.d}
	"$1" completion bash >"$2/bash-completion/completions/kluster"
	"$1" completion zsh >"$2/zsh/site-functions/_kluster"
	"$1" completion fish >"$2/fish/vendor_completions.d/kluster.fish"
}

# sbom CLI CARRIED... prints the modules of these binaries as a CycloneDX document.
sbom() {
	go version -m -json "$@" | jq -L hack/release --slurp --arg version "$version" --argjson time "$SOURCE_DATE_EPOCH" -f hack/release/sbom.jq
}

# archive DIR FILE packs only files, so that directories in /usr/local keep their owner.
archive() {
	(cd "$1" && find . -type f -printf '%P\0' | sort -z) |
		tar -C "$1" --null --files-from=- --format=gnu --mtime="@$SOURCE_DATE_EPOCH" \
			--owner=0 --group=0 --numeric-owner --create | gzip -n9 >"$2"
}

# Maps targets to "uname -s" and "uname -m". Archives are also published under these unversioned
# names, so that the same command installs the latest release on every platform.
declare -A uname=(
	[linux/amd64]=Linux_x86_64 [linux/arm64]=Linux_aarch64
	[darwin/amd64]=Darwin_x86_64 [darwin/arm64]=Darwin_arm64
)

install -D -m 644 -t "$work/share/doc/kluster" README.md CHANGELOG.md LICENSE
rm -rf dist
mkdir dist
# Use the flags of "make build", so that shared packages come from the build cache.
CGO_ENABLED=0 go build -C hack/release -trimpath -gcflags=all=-dwarf=false -o "$tools/" tool
go run ./hack/carry -o "$work/carry" -arch amd64,arm64
here=linux/$(go env GOHOSTARCH)
binary "$here"
man_pages "$work/share/man/man1"
completions "$work/$here/bin/kluster" "$work/share"

all=({linux,darwin,windows}/{amd64,arm64})
for target in ${TARGETS:-${all[@]}}; do
	out=dist/kluster_${version}_${target/\//_}
	binary "$target"
	cp -r "$work/share" "$work/$target/"
	binaries=("$work/$target"/bin/kluster* "$work"/carry/{amd64,arm64}/!(*.zst))
	hack/release/notices.sh "${binaries[@]}" >"$work/$target/share/doc/kluster/THIRD_PARTY_NOTICES"
	sbom "${binaries[@]}" >"$out.cdx.json"
	archive "$work/$target" "$out.tar.gz"
	[[ -z ${uname[$target]:-} ]] || cp "$out.tar.gz" "dist/kluster_${uname[$target]}.tar.gz"
	[[ $target == linux/* ]] || continue
	for format in deb rpm; do
		ARCH=${target#*/} VERSION=$version ROOT=$work/$target \
			"$tools/nfpm" package --config hack/release/nfpm.yaml --packager "$format" --target "$out.$format"
	done
done
(cd dist && sha256sum -- * >../checksums && mv ../checksums checksums.txt)
cat dist/checksums.txt
