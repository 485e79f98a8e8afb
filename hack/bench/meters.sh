# shellcheck shell=bash
# What bench.sh reads off the machine, which must be that of the engine.

# machine_now prints the time, and the seconds that all processors have been busy.
machine_now() {
	local user nice system irq softirq
	read -r _ user nice system _ _ irq softirq _ </proc/stat
	echo "{\"at\": ${EPOCHREALTIME/,/.}, \"cpu\": $((user + nice + system + irq + softirq))e-2}"
}

# containers_now prints the time, and the CPU seconds and the memory of the containers that stdin names.
containers_now() {
	local id socket
	socket=$(docker context inspect -f '{{.Endpoints.docker.Host}}')
	while read -r id; do
		# All at once, since the engine answers once a second.
		curl -sf --unix-socket "${socket#unix://}" "http://engine/containers/$id/stats?stream=false&one-shot=true" |
			jq -c '{cpu: .cpu_stats.cpu_usage.total_usage, memory: (.memory_stats | .usage - (.stats.total_inactive_file // .stats.inactive_file))}' &
	done | jq -sc '{at: now, cpu: (map(.cpu) | add / 1e9), memory: (map(.memory) | add / 1e6)}'
}

# count_begin and count_end count the programs that the whole machine starts in between. Only root can, and
# only where tracefs is mounted; null stands for no figure.
tracing=/sys/kernel/tracing/instances/bench-$$
count_begin() {
	mkdir "$tracing" 2>/dev/null || return 0
	echo 1 >"$tracing/events/sched/sched_process_exec/enable"
}
count_end() {
	[[ -d $tracing ]] || { echo null && return; }
	echo 0 >"$tracing/events/sched/sched_process_exec/enable"
	cat "$tracing"/per_cpu/cpu*/stats | awk '/^(entries|overrun)/ { sum += $2 } END { print sum }'
	rmdir "$tracing"
}
