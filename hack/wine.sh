#!/usr/bin/env bash
# wine.sh BINARY.exe ARG... runs a Windows binary under Wine, which enforces Windows' rules for open
# files. It uses Debian 13's Wine, because Go's binaries need a newer one than Debian 12's. Needs root.
# "wine.sh server ARG..." runs wineserver. The first call installs Wine in bin/wine.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)/bin/wine
export WINEPREFIX=$root/prefix WINEDEBUG=-all WINEDLLOVERRIDES='mscoree,mshtml=' XDG_RUNTIME_DIR=$root/run

# in_debian COMMAND... runs a command with Debian 13's /usr, and the host's other directories.
in_debian() {
	# shellcheck disable=SC2016 # the inner shell expands them
	unshare --mount sh -c 'mount --bind "$0/usr" /usr && exec "$@"' "$root" "$@"
}

if [[ ! -f $root/installed ]]; then
	rm -rf "$root"
	mmdebstrap --quiet --variant=minbase --mode=root --include=wine64 trixie "$root"
	in_debian /usr/lib/wine/wine64 wineboot --init
	touch "$root/installed"
fi
if [[ $1 == server ]]; then
	in_debian /usr/lib/wine/wineserver "${@:2}"
else
	in_debian /usr/lib/wine/wine64 "$@"
fi
