#!/usr/bin/env bash
# run.sh BENCHMARK... runs benchmarks for "make bench".
#
# Benchmarks need a local Docker daemon and an otherwise idle host. Counting processes also needs root and
# /sys/kernel/tracing.
#
#   - "create", "reset", "swap", "start", "pool", "components": Measure those figures. For the first three,
#     "BEFORE" names another kluster binary to compare with. "KIND" and KIND_IMAGE compare creates with kind.
#   - "recipe": Times the recipe of docs/ci.md on a fresh runner (see recipe.sh). Needs root.
#   - "limits": Runs the specs that have time limits, and fails if one is exceeded. All of them take hours;
#     "NAME" selects suites.
#   - "record": Writes the last result of "create" to hack/bench/recorded.json and the benchmarks page.
#   - "check": Measures one and three control plane nodes, and fails if CPU time or process count exceeds the
#     recorded value by more than 10%. On different hardware, record first.
set -euo pipefail
cd "$(dirname "$0")/../.."

testrun() { bin/quickgo bin/testrun "$@"; }

for benchmark in "$@"; do
	case $benchmark in
	create)
		hack/bench/bench.sh
		;;
	reset | pool | components)
		testrun -name "$benchmark" -labels bench suite
		;;
	start)
		testrun -name nodes -labels bench suite
		;;
	swap)
		testrun -name runtimes -labels bench suite
		;;
	recipe)
		hack/need.sh zstd=zstd
		hack/docker29.sh hack/bench/recipe.sh
		;;
	limits)
		[[ -n ${NAME:-} ]] || KLUSTER_TEST_LIMITS=1 bin/quickgo go test -count=1 ./e2e/report -run TestBrowserIsQuick
		testrun -name "${NAME:-}" limits
		;;
	check)
		SHAPES='1 3' IDLE=0 hack/bench/bench.sh
		jq -rs -f hack/bench/check.jq --slurpfile recorded hack/bench/recorded.json bin/bench.json
		;;
	record)
		hack/bench/record.sh
		;;
	*)
		echo "error: unknown benchmark $benchmark; choose from: create, reset, swap, start, pool, components, recipe, limits, check, record" >&2
		exit 2
		;;
	esac
done
