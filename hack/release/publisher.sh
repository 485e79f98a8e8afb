#!/usr/bin/env bash
# publisher.sh OWNER/NAME prints the repository of the node images that a GitHub repository publishes.
# It fails unless the source names that repository, because the action and "go install" would
# otherwise download someone else's release.
set -euo pipefail
repository=$(tr '[:upper:]' '[:lower:]' <<<"$1") # image names have no capital letters
module=$(sed -n 's/^module //p' go.mod)
if [[ $module != "github.com/$repository" ]]; then
	echo "error: the release is published by $1, but go.mod names $module" >&2
	echo "hint: rename the module and the images as in docs/testing.md" >&2
	exit 1
fi
echo "ghcr.io/${repository%/*}/node"
