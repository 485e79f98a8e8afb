# shellcheck shell=bash
# The parts of an export that run in a node. The first argument names the function to call.

# pack_logs DIR SINCE LIMIT RESET streams the container logs in DIR that were written since a time, as a
# tar archive with the newest first. It takes the last LIMIT bytes of each. It leaves out the logs that
# pods which are gone wrote before the file RESET was modified.
pack_logs() {
	local docker modified size file pod
	cd "$1" 2>/dev/null || return 0
	tails=$(mktemp -d) && trap 'rm -rf "$tails"' EXIT || return
	# Docker's logs are symlinks. No other symlink is followed, because a pod may be able to create one.
	docker=$(readlink -m /var/lib/docker)
	find . \( -type f -o -lname "$docker/containers/*-json.log" -o -lname '/var/lib/docker/containers/*-json.log' \) ! -lname '*/../*' \
		-name '*.log*' ! -name '*.gz' ! -name '*.tmp' -exec stat -L -c '%Y %s %n' {} + 2>/dev/null | sort -rn |
		while read -r modified size file; do
			pod=${file%/*/*}
			((modified >= $2)) && [[ $file -nt $4 || -d /var/lib/kubelet/pods/${pod##*_} ]] || continue
			if ((size > $3)); then
				mkdir -p "$tails/${file%/*}" && tail -c "$3" "$file" >"$tails/$file" && file=$tails/$file
			fi
			printf '%s\0' "$file"
		done | tar --create --dereference --hard-dereference --ignore-failed-read --warning=none --absolute-names --transform "s,^$tails/,," \
		--null --no-recursion --files-from=- || [ $? -eq 1 ]
}

# pack_files PATH... streams those of the files and directories that exist, as a tar archive.
pack_files() {
	tar --create --directory=/ --hard-dereference --ignore-failed-read --warning=none -- "${@#/}" || [ $? -eq 1 ]
}

# audit_log FILE SINCE LIMIT prints the events since a time in the last LIMIT bytes of an audit log.
audit_log() {
	[ -f "$1" ] || return 0
	tail -c "$3" "$1" | awk -v since="$(date -u -d "@$2" +%FT%T.%6N)" '
		{ at = index($0, "\"stageTimestamp\":") }
		!at || substr($0, at + 18, 26) >= since'
}

# denied_requests DIR SINCE prints the events in DIR's audit logs of the requests that were refused since
# a time, and of each retry that succeeded. Only control plane nodes have audit logs.
denied_requests() {
	[ -d "$1" ] || return 0
	find "$1" -name 'audit*.log' -newermt "@$2" | LC_ALL=C sort | xargs -r cat | awk -v since="$(date -u -d "@$2" +%FT%T.%6N)" '
		function field(name, start, rest) {
			start = index($0, "\"" name "\":\"")
			rest = substr($0, start + length(name) + 4, 300)
			return start && match(rest, /["?]/) ? substr(rest, 1, RSTART - 1) : ""
		}
		{ failed = index($0, "\"status\":\"Failure\"") }
		!failed && !any || field("stageTimestamp") < since { next }
		{ request = field("username") " " field("verb") " " field("requestURI") }
		failed && /"code":(400|403|422|500)/ { any = refused[request] = 1; print }
		!failed && request in refused { delete refused[request]; print }'
}

"$@"
