#!/usr/bin/env bash
# contract.sh runs in the VM. It runs the provider's contract test against the selected engine.
set -euo pipefail

timed "the provider contract" env KLUSTER_TESTNODE=/mnt/testnode \
	/mnt/provider.test -test.run '^TestContract$' -test.v -test.timeout 1h
