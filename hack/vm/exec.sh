#!/usr/bin/env bash
# exec.sh BINARY ARG... runs a test binary in the VM of specs.sh, which names it in "go test -exec".
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
# shellcheck source=hack/vm/machine.sh
source "$root/hack/vm/machine.sh"

variables=()
for name in "${!KLUSTER_@}" "${!CGO_@}"; do
	variables+=("$name=${!name}")
done
for name in GOCACHE GOMODCACHE GOPROXY; do
	variables+=("$name=$(go env "$name")")
done
variables+=(
	"GOFLAGS=${GOFLAGS/ -exec=$0/}"
	"PATH=$(go env GOROOT)/bin:/usr/local/bin:/usr/bin:/usr/sbin"
	TMPDIR=/var/tmp # Debian 13 keeps /tmp in memory
	KLUSTER_TEST_POOL=/var/tmp/kluster-test-pool
	"KLUSTER_EVIDENCE=$VM_DIR/evidence"
)
in_vm "$VM_USER" env -C "${PWD@Q}" "${variables[@]@Q}" "${@@Q}"
