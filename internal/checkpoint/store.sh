# Manages the checkpoints in a node. The first argument names the function to call. The caller
# defines archive and extract, which run tar.
set -euo pipefail
shopt -s nullglob
store=/var/lib/kubelet/kluster-checkpoints

newest_first() { set -- "$store"/*.checkpoint; [ $# = 0 ] || ls -t "$@"; }
list() { for file in $(newest_first); do echo "$(basename "$file" .checkpoint) $(head -n 1 "$file" | tr -d '\0')"; done; }
remove() { rm -f "$store/$1.checkpoint"; }

# get [NAME] prints a checkpoint, or nothing if it does not exist.
get() {
	file=$store/$1.checkpoint
	[ -n "$1" ] || file=$(newest_first | sed -n 1p)
	[ -f "$file" ] || return 0
	if [ -s "$file" ]; then cat "$file"; else echo; fi
}

# get_only NAME also removes all other checkpoints.
get_only() {
	for file in "$store"/*.checkpoint; do [ "$file" = "$store/$1.checkpoint" ] || rm "$file"; done
	get "$1"
}

# put NAME SIZE checks the size, because stdin also ends when kluster is killed.
put() {
	umask 077
	mkdir -p "$store"
	cat >"$store/partial"
	[ "$(stat -c %s "$store/partial")" = "$2" ]
	sync "$store/partial"
	mv "$store/partial" "$store/$1.checkpoint"
}

# save_volumes ID DIR...
save_volumes() {
	umask 077
	for dir in "${@:2}"; do
		mkdir -p "$store/volumes/$1${dir%/*}"
		archive -C / -f "$store/volumes/$1$dir.tar" -- "${dir#/}"
	done
}

# keep_volumes "ID..." removes the volumes of all other checkpoints.
keep_volumes() {
	for dir in "$store"/volumes/*; do [[ " $1 " = *" ${dir##*/} "* ]] || rm -rf "$dir"; done
}

# restore_volume DIR [ID] reads the archive from stdin if there is no ID. It replaces DIR only
# after the whole archive is extracted.
restore_volume() {
	[ $# = 1 ] || exec <"$store/volumes/$2$1.tar"
	staged=${1%/*}/.kluster-restore
	rm -rf "$staged"
	mkdir -p "$staged"
	extract -C "$staged" -- "${1#/}"
	cat >/dev/null
	[ ! -e "$1" ] || mv "$1" "$staged/old"
	mv "$staged$1" "$1"
	rm -rf --one-file-system "$staged"
}

"$@"
