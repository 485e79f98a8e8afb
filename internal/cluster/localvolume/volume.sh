# shellcheck shell=bash
# Archives and restores a volume's directory. The first argument names the function to call. The
# caller defines create_tar.
set -euo pipefail

# archive DIR
archive() { create_tar -C / -- "${1#/}"; }

# archive_without DIR PATTERN runs while pods write. Status 1 means that a directory changed while
# tar read it.
archive_without() { create_tar -C / --exclude="${1#/}/$2" -- "${1#/}" || [ $? = 1 ]; }

# archive_to DIR FILE
archive_to() {
	umask 077
	mkdir -p "${2%/*}"
	archive "$1" >"$2"
}

# restore DIR replaces DIR only after the whole archive on stdin is extracted. It uses tar because
# the container engine's copy API does not preserve sparse files.
restore() {
	local staged=${1%/*}/.kluster-restore
	rm -rf --one-file-system "$staged"
	mkdir -p "$staged"
	tar --extract --numeric-owner --same-owner --preserve-permissions --delay-directory-restore \
		--xattrs --xattrs-include='*' --xattrs-exclude=security.selinux --warning=no-timestamp --no-unquote \
		-C "$staged" -- "${1#/}"
	cat >/dev/null
	[ ! -e "$1" ] || mv "$1" "$staged/old"
	mv "$staged$1" "$1"
	rm -rf --one-file-system "$staged"
}

# restore_from DIR FILE
restore_from() { restore "$1" <"$2"; }

"$@"
