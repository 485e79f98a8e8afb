#!/usr/bin/env bash
# notices.sh BINARY... prints the license and notice files of Go and of every module that is
# linked into the binaries. A module without a license file is an error.
set -euo pipefail
export LC_ALL=C

# section NAME DIR [FIND-OPTION...] prints a module's license files, including those of code that it
# copied into subdirectories.
section() {
	local files file
	files=$(find -H "$2" "${@:3}" \( -name vendor -o -name testdata \) -prune -o -type f -regextype posix-extended \
		-iregex '.*/((un)?licen[cs]e|copying|notice|patents)[^/]*' ! -name '*.go' -printf '%P\n' | sort)
	if ! grep -qiE 'licen[cs]e|copying' <<<"$files"; then
		echo "error: $1 has no license file in $2" >&2
		exit 1
	fi
	while read -r file; do
		printf '\n======== %s: %s ========\n\n' "$1" "$file"
		cat "$2/$file"
	done <<<"$files"
}

modules=$(go version -m -json "$@" | jq -L "$(dirname "$0")" -rs 'include "modules"; modules[] | "\(.Path)@\(.Version)"')
echo "kluster and its embedded node binaries contain the following third-party software."
echo "The source code of MODULE@VERSION is available with \"go mod download MODULE@VERSION\"."
section Go "$(go env GOROOT)" -maxdepth 1
# Run outside kluster's module, to leave its go.sum unchanged.
xargs -r go mod download -C / -json <<<"$modules" | jq -r '"\(.Path)@\(.Version) \(.Dir // error(.Error))"' |
	while read -r module dir; do
		section "$module" "$dir"
	done
