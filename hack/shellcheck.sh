#!/usr/bin/env bash
# This script runs ShellCheck on all shell scripts, including those that Go files embed. It skips
# the scripts in shellcheck-exempt.txt until their content changes. Never add to that list.
set -euo pipefail
cd "$(dirname "$0")/.."

scripts=()
while IFS= read -r script; do
	[[ -e $script ]] || continue # deleted, but not yet committed
	if ! grep -qxF "$(git hash-object "$script") $script" hack/shellcheck-exempt.txt; then
		scripts+=("$script")
	fi
done < <(git ls-files --cached --others --exclude-standard '*.sh' .ci/run)
bin/shellcheck --external-sources "${scripts[@]}"
