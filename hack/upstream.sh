#!/usr/bin/env bash
# upstream.sh creates a cluster the way a release user does, from upstream downloads with an empty
# cache, and runs the smoke suite on it. KLUSTER must have the in-node binaries embedded.
set -euo pipefail

kluster=${KLUSTER:-bin/kluster}
name=upstream-$$
work=$(mktemp -d)
trap '"$kluster" delete "$name" || true; rm -rf "$work"' EXIT

# A go command that always fails turns any fallback to compiling into an error.
printf '#!/bin/sh\necho "kluster must not compile here: go $*" >&2\nexit 1\n' >"$work/go"
chmod +x "$work/go"
export PATH=$work:$PATH KLUSTER_CACHE=$work/cache KUBECONFIG=$work/kubeconfig

rm -rf bin/e2e-upstream
"$kluster" create --name "$name" --nodes 3 --image-from release
"$kluster" e2e run --cluster "$name" --suite smoke --report-dir bin/e2e-upstream
