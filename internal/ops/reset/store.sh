# shellcheck shell=bash
# Manages the checkpoints in a node. The arguments are their directory, and the function to call.
set -euo pipefail
shopt -s nullglob
store=$1
shift

newest_first() { set -- "$store"/*.checkpoint; [ $# = 0 ] || ls -t "$@"; }
list() { for file in $(newest_first); do echo "$(basename "$file" .checkpoint) $(head -n 1 "$file" | tr -d '\0')"; done; }
remove() { rm -f "$store/$1".{checkpoint,work}; }

# get [NAME] prints a line with the work of a checkpoint's pods and then the checkpoint, or nothing if
# it does not exist.
get() {
	file=$store/$1.checkpoint
	[ -n "$1" ] || file=$(newest_first | sed -n 1p)
	[ -f "$file" ] || return 0
	if [ -s "${file%.*}.work" ]; then cat "${file%.*}.work" "$file"; else echo && cat "$file"; fi
}

# get_only NAME also removes all other checkpoints.
get_only() {
	for file in "$store"/*.{checkpoint,work}; do [ "${file%.*}" = "$store/$1" ] || rm "$file"; done
	get "$1"
}

# put FILE SIZE checks the size, because stdin also ends when kluster is killed.
put() {
	umask 077
	mkdir -p "$store"
	cat >"$store/partial"
	[ "$(stat -c %s "$store/partial")" = "$2" ]
	sync "$store/partial"
	mv "$store/partial" "$store/$1"
}

# keep_copies "ID..." PREFIX removes the volumes and configuration files of all other checkpoints,
# unless their ID has the prefix.
keep_copies() {
	for dir in "$store"/{volumes,config}/*; do
		[[ " $1 " = *" ${dir##*/} "* || ${dir##*/} = "$2"* ]] || rm -rf "$dir"
	done
}

"$@"
