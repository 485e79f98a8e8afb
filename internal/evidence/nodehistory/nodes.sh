# shellcheck shell=bash
# Reads and adds to a node's history. The caller sets HISTORY and CHECKPOINTS to their directories.
# Package history names the files.

# note_disruption JSON
note_disruption() {
	umask 077
	mkdir -p "$HISTORY" && printf '{"time":%s,"disruption":%s}\n' "$EPOCHREALTIME" "$1" >>"$HISTORY/journal.jsonl"
}

# read_deleted SINCE [KEY_PREFIX] relies on each line starting with {"time": and ten digits.
read_deleted() {
	cat "$HISTORY"/deleted.jsonl{.1,} 2>/dev/null |
		awk -v since="$1" -v key="\"${2:-}" 'substr($0, 9, 10) + 0 >= since && index($0, key)'
}

# read_history prints the journal, and a last line about the node.
read_history() {
	local began reset recording=false
	cat "$HISTORY"/journal.jsonl{.1,} 2>/dev/null
	# Only one node has the checkpoints themselves, and it may be down.
	began=$(stat -c %.6Y "$HISTORY/reset" "$CHECKPOINTS"/{*.checkpoint,config/*/index} 2>/dev/null | sort -n | tail -n 1)
	reset=$(stat -c %.6Y "$HISTORY/reset" 2>/dev/null)
	[ ! -f "$HISTORY/recording" ] || recording=true
	printf '\n{"now":%s,"began":%s,"reset":%s,"recording":%s}\n' "$EPOCHREALTIME" "${began:-0}" "${reset:-0}" $recording
}
