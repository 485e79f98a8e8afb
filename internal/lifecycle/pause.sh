# shellcheck shell=bash
# Freezes a node's kubelet and pods, except for etcd and the API server. The arguments are the function
# to call, and the file that records the time of the freeze.
if [ -d /sys/fs/cgroup/freezer ]; then
	root=/sys/fs/cgroup/freezer switch=freezer.state on=FROZEN off=THAWED
else
	root=/sys/fs/cgroup switch=cgroup.freeze on=1 off=0
fi
# Each line undoes a part of the freeze.
undo=/run/kluster-thaw

# freeze skips what a fault has frozen, because the fault is reverted separately.
freeze() {
	local pid pod spared
	thaw "$1"
	spared=$(for pid in $(pgrep --ns 1 --nslist net --exact 'etcd|kube-apiserver'); do cat "/proc/$pid/cgroup"; done)
	# The timer covers a killed kluster, and a node that Docker resumes. It runs out during a pause too.
	setsid bash -c "sleep 10; . $undo" </dev/null &>/dev/null &
	echo "rm -f $undo; [ \$\$ = $! ] || kill $!" >$undo
	for pid in $(pgrep --ns 1 --nslist net --exact --runstates R,S,D kubelet); do
		echo "kill -CONT $pid" >>$undo && kill -STOP "$pid"
	done
	for pod in "$root"/kubelet*/*/{,*/}*pod????????[-_0-9a-f]???????????????????????*; do
		if [[ $spared != *"${pod##*/}"* ]] && grep -sqx $off "$pod/$switch"; then
			echo "echo $off >'$pod/$switch'" >>$undo && echo $on >"$pod/$switch"
		fi
	done
	date --utc +%FT%T.%NZ | tee "$1"
}

thaw() {
	rm -f "$1"
	[ ! -f $undo ] || bash $undo 2>/dev/null || true
}

"$@"
