# shellcheck shell=bash
# Suspends a node's kubelet and pods, except for etcd and the API server. The arguments are the function
# to call, and the file that records the time. It uses signals, because on cgroup v1 a node with frozen
# pods cannot be killed.

# This script undoes the freeze.
undo=/run/kluster-thaw

# freeze skips the processes that a fault has suspended, because the fault is reverted separately.
freeze() {
	local pid name state pids=()
	thaw "$1"
	while IFS=/ read -r _ _ pid _; do
		read -r _ name state _ <"/proc/$pid/stat" || continue
		[[ $state = T || $name =~ ^.(etcd|kube-apiserver).$ && /proc/$pid/ns/net -ef /proc/1/ns/net ]] || pids+=("$pid")
	done 2>/dev/null < <(grep -slP '/kubelet(\.service$|.*pod[0-9a-f]{8})' /proc/[0-9]*/cgroup)
	# The timer covers a killed kluster, and a node that Docker resumes. It runs out during a pause too.
	setsid bash -c "sleep 10; . $undo" </dev/null &>/dev/null &
	echo "rm -f $undo; kill -CONT ${pids[*]}; [ \$\$ = $! ] || kill $!" >$undo
	kill -STOP "${pids[@]}" 2>/dev/null
	date --utc +%FT%T.%NZ | tee "$1"
}

thaw() {
	rm -f "$1"
	[ ! -f $undo ] || bash $undo 2>/dev/null || true
}

"$@"
