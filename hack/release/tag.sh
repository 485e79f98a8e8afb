#!/usr/bin/env bash
# tag.sh VERSION tags HEAD as a release of kluster and of its other Go modules, and prints the tags.
# The version of klustertest/v2 is the one that e2e/framework requires.
set -euo pipefail
cd "$(git rev-parse --show-toplevel)"

fail() {
	echo "error: $1" >&2
	echo "hint: $2" >&2
	exit 2
}
exists() { git rev-parse --quiet --verify "refs/tags/$1" >/dev/null; }

version=${1:-}
[[ $version =~ ^v[01]\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?$ ]] || fail "invalid version \"$version\"" "run: make release-tag TAG=v1.2.3"
[[ -z $(git status --porcelain) ]] || fail "the work tree has uncommitted changes" "see git status"

tags=("$version" "e2e/framework/$version")
for tag in "${tags[@]}"; do
	! exists "$tag" || fail "tag $tag already exists" "choose another version"
done
[[ $(<action/VERSION) == "$version" ]] || fail "action/VERSION is not $version" "write $version to action/VERSION and commit it"

klustertest=klustertest/$(grep -m 1 -oE '/klustertest/v2 v2\S+' e2e/framework/go.mod | cut -d ' ' -f 2)
if ! exists "$klustertest"; then
	tags+=("$klustertest")
elif ! git diff --quiet "refs/tags/$klustertest" HEAD -- klustertest/v2; then
	fail "klustertest/v2 has changed since $klustertest" "raise its version in e2e/framework/go.mod"
fi

for tag in "${tags[@]}"; do
	git tag "$tag"
	echo "$tag"
done
