#!/usr/bin/env bash
# need.sh [--optional CONSEQUENCE] WHAT=PACKAGE[|PACKAGE]... checks that commands (or files, if WHAT
# has a slash) exist. As root, it installs the Debian package for each missing one, using the first
# alternative that apt knows. Without root or apt, a missing one is an error, or only a note with
# --optional.
set -euo pipefail

consequence=
if [[ ${1:-} == --optional ]]; then
	consequence=$2
	shift 2
fi

choices=()
for pair in "$@"; do
	what=${pair%%=*}
	case $what in
	*/*) [[ -e $what ]] || choices+=("${pair#*=}") ;;
	*) command -v "$what" >/dev/null || choices+=("${pair#*=}") ;;
	esac
done
((${#choices[@]})) || exit 0

if ((EUID != 0)) || ! command -v apt-get >/dev/null; then
	names=("${choices[@]%%|*}")
	if [[ -n $consequence ]]; then
		echo "note: $consequence: not installed: ${names[*]}" >&2
		exit 0
	fi
	echo "error: missing packages: ${names[*]}" >&2
	echo "hint: on Debian or Ubuntu, run: sudo apt-get install ${names[*]}" >&2
	exit 4
fi

# available PACKAGE|PACKAGE... prints the first package that apt knows, or else the last one.
available() {
	local names name
	IFS='|' read -ra names <<<"$1"
	for name in "${names[@]}"; do
		if [[ -n $(apt-cache show --no-all-versions "$name" 2>/dev/null) ]]; then
			break
		fi
	done
	echo "$name"
}

export DEBIAN_FRONTEND=noninteractive
apt-get update -qq
packages=()
for choice in "${choices[@]}"; do
	packages+=("$(available "$choice")")
done
echo "installing ${packages[*]}" >&2
apt-get install -y -qq -o DPkg::Lock::Timeout=300 --no-install-recommends "${packages[@]}" >/dev/null

# The tests start their own servers. Do not leave the ones that these packages have just enabled.
[[ -d /run/systemd/system ]] || exit 0
for package in "${packages[@]}"; do
	case $package in
	haproxy | nginx) systemctl disable --now "$package" ;;
	esac
done
