#!/usr/bin/env bash
# index.sh publishes the multi-architecture image IMAGES:KUBERNETES for each Kubernetes version in
# VERSIONS. Run images.sh on amd64 and arm64 first.
set -euo pipefail
cd "$(dirname "$0")"

: "${IMAGES:?must name the repository of the node images}" "${VERSIONS:?must list Kubernetes versions}"
for version in $VERSIONS; do
	CGO_ENABLED=0 go tool crane index append --tag "$IMAGES:$version" \
		--manifest "$IMAGES:$version-amd64" --manifest "$IMAGES:$version-arm64"
done
