# shellcheck shell=bash
# Host metrics for bench.sh. Docker must run on the same host.

# machine_now prints the current time and the total CPU time of the host.
machine_now() {
	local user nice system irq softirq
	read -r _ user nice system _ _ irq softirq _ </proc/stat
	echo "{\"at\": ${EPOCHREALTIME/,/.}, \"cpu\": $((user + nice + system + irq + softirq))e-2}"
}

# containers_now prints the current time and the CPU time and memory of the containers listed on
# stdin.
containers_now() {
	local id socket
	socket=$(docker context inspect -f '{{.Endpoints.docker.Host}}')
	while read -r id; do
		# Query in parallel, because Docker only samples stats once a second.
		curl -sf --unix-socket "${socket#unix://}" "http://engine/containers/$id/stats?stream=false&one-shot=true" |
			jq -c '{cpu: .cpu_stats.cpu_usage.total_usage, memory: (.memory_stats | .usage - (.stats.total_inactive_file // .stats.inactive_file))}' &
	done | jq -sc '{at: now, cpu: (map(.cpu) | add / 1e9), memory: (map(.memory) | add / 1e6)}'
}

# count_begin and count_end count the processes executed on the host between the two calls. This
# needs root and a mounted tracefs; otherwise the result is null.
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
