#!/usr/bin/env bash
# index.sh publishes the multi-architecture image IMAGES:KUBERNETES for each of VERSIONS of
# Kubernetes, after images.sh has run on amd64 and on arm64.
set -euo pipefail
cd "$(dirname "$0")"

: "${IMAGES:?must name the repository of the node images}" "${VERSIONS:?must list Kubernetes versions}"
for version in $VERSIONS; do
	CGO_ENABLED=0 go tool crane index append --tag "$IMAGES:$version" \
		--manifest "$IMAGES:$version-amd64" --manifest "$IMAGES:$version-arm64"
done
