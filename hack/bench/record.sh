#!/usr/bin/env bash
# record.sh saves the last benchmark as the baseline for "make bench BENCH=check", and updates the docs.
set -euo pipefail
cd "$(dirname "$0")/../.."
jq -rs -f hack/bench/report.jq bin/bench.json >bin/bench.md
cp bin/bench.json hack/bench/recorded.json
sed -i -e '/^<!-- make bench BENCH=record/r bin/bench.md' -e '/^<!-- make bench BENCH=record/,/^<!-- end/{/^<!--/!d}' docs/figures.md
