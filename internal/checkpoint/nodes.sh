# shellcheck shell=bash
# The parts of a reset that run in a node. The first argument names the function to call. The caller
# defines list_volumes, inspect_config, clear_history and etcdutl_restore.
manifests=/etc/kubernetes/manifests
# Each file in this directory names a volume that a reset has yet to restore.
todo=/var/lib/kubelet/kluster-reset
# Each file in this directory names a killed pod that the kubelet had yet to release.
releasing=/run/kluster-releasing
fail() { echo "$*" >&2 && exit 1; }
etcd_flag() { grep -m 1 -oP -- "--$1=\K\S+" $manifests/etcd.yaml; }
# find_pods PATTERN FLAG searches the cgroups of all processes. Pod UIDs in cgroup names have
# underscores with the systemd driver. Static pods' UIDs have neither.
find_pods() { grep -s -m 1 "$2" -P "^\d+:[^:]*:.*?/kubelet.*?\Kpod$1" /proc/[0-9]*/cgroup; }
# own_pids PATTERN [FLAG...] skips the processes of clusters that run in pods.
own_pids() { pgrep --ns 1 --nslist net --exact "$@"; }
controllers='kube-(controller|scheduler)'
pids_root=/sys/fs/cgroup
[ ! -d $pids_root/pids ] || pids_root=$pids_root/pids
# cgroup_of UID prints a pod's cgroup. It exists until the kubelet has released the pod's volumes,
# addresses and ports.
cgroup_of() { compgen -G "$pids_root/kubelet*/*/*pod${1//-/[-_]}*" || compgen -G "$pids_root/kubelet*/*/*/*pod${1//-/[-_]}*"; }
# The request has credentials, because anonymous access may be turned off.
api_up() {
	local client=/etc/kubernetes/pki/apiserver-kubelet-client
	curl -sfk --noproxy '*' --max-time 5 -o /dev/null --cert $client.crt --key $client.key https://127.0.0.1:6443/readyz
}

# inspect [CURL...] prints $NODE_FILE, the running pods, the volume directories and any problems. With a
# command that lacks only its URL, it also prints etcd's objects.
inspect() {
	# The two requests run meanwhile. Their output is printed afterwards, so that no lines mix.
	exec 7< <([ ! -f $manifests/etcd.yaml ] || api_up || echo "down kube-apiserver")
	exec 8< <([ $# = 0 ] || read_etcd "$@")
	inspect_node
	inspect_config
	! read -r -u 7 || echo "$REPLY"
	cat <&8
}

# inspect_unless_faulty DIR [CURL...] fails at once if a fault is active, which could delay inspect.
inspect_unless_faulty() {
	! compgen -G "$1/*.json" >/dev/null || fail "a fault is active"
	inspect "${@:2}"
}

inspect_for_pool() { clear_history && inspect_unless_faulty "$@"; }

read_etcd() {
	local url
	url=$(etcd_flag advertise-client-urls) && printf 'etcd ' && "$@" "${url%%,*}/v3/kv/range"
}

inspect_node() {
	local conf file limit pid name state running
	read -rd '' conf <"$NODE_FILE"
	echo "conf ${conf//$'\n'/}"
	find_pods '[0-9a-f]{8}[-_][-_0-9a-f]{27}' -oh
	for file in "$pids_root"/kubelet*/*/{,*/}*pod*/pids.max; do
		read -r limit <"$file" && [[ $limit = 0 && $file =~ pod([-_0-9a-f]{36}) ]] && echo "killed ${BASH_REMATCH[1]//_/-}"
	done 2>/dev/null
	list_volumes || fail "cannot list the volumes"
	[ -f $manifests/etcd.yaml ] || return 0
	[ ! -d "$(etcd_flag data-dir)/restored" ] || echo half-restored
	for name in "$todo"/*; do [ ! -f "$name" ] || echo "todo ${name##*/}"; done
	for pid in /proc/[0-9]*; do
		read -r _ name state _ <"$pid/stat" && [[ $name = "(kube-"[cs]* && $pid/ns/net -ef /proc/1/ns/net ]] || continue
		running+=$name
		[ "$state" != T ] || echo controllers-stopped
	done 2>/dev/null
	for name in kube-scheduler kube-controller-manager; do
		[[ ! -f $manifests/$name.yaml || $running = *${name:0:15}* ]] || echo "down $name"
	done
}

add_todo() { mkdir -p $todo && cd $todo && touch -- "$@"; }
drop_todo() { rm -f -- "${@/#/$todo/}"; }

# post_lines CURL... sends each line of stdin as a request, in order and over one connection.
post_lines() {
	local out
	dir=$(mktemp -d) && trap 'rm -rf "$dir"' EXIT && split -l 1 -d -a 7 - "$dir/" || exit
	out=$("$@" --fail-early -X POST -w '\n' -T "$dir/[0000000-$(cd "$dir" && printf '%s\n' * | tail -n 1)]" 2>&1) || fail "$(tail -n 2 <<<"$out")"
}

# kill_pods UID... skips the grace period. It succeeds if the pods had no processes. conmon is
# spared, because it reports the exit to CRI-O.
kill_pods() {
	local pattern="$*" pid name found=0
	pattern=${pattern//-/[-_]}
	for pid in $(find_pods "(${pattern// /|})" -l | cut -d / -f 3); do
		read -r name <"/proc/$pid/comm" && [ "$name" != conmon ] && kill -KILL "$pid"
		found=1
	done 2>/dev/null
	return $found
}

await() {
	until "$@"; do
		((SECONDS < 60)) || fail "the kubelet did not clean up its pods within a minute"
		sleep 0.1
	done
}

# limit_pids LIMIT UID...
limit_pids() {
	local uid cgroup
	for uid in "${@:2}"; do
		for cgroup in $(cgroup_of "$uid"); do echo "$1" >"$cgroup/pids.max"; done
	done 2>/dev/null
}

# stop_writers "UID..." COMPONENT... kills pods, and suspends components until they restart. The
# kubelet and systemd would replace killed ones at once.
stop_writers() {
	local uids uid name gone=()
	read -ra uids <<<"$1"
	for name in "${@:2}"; do
		if [ "$name" = kluster-network ]; then systemctl kill --signal STOP "$name"; else own_pids "${name:0:15}" | xargs -r kill -STOP; fi
	done 2>/dev/null
	[ -n "$1" ] || return 0
	# Without PIDs, no container can start until the kubelet learns that its pod is gone.
	limit_pids 0 "${uids[@]}"
	await kill_pods "${uids[@]}"
	mkdir -p $releasing
	for uid in "${uids[@]}"; do
		if has_cgroup "$uid"; then : >"$releasing/$uid"; else gone+=("$uid"); fi
	done
	discard "${gone[@]}"
}

# restart COMPONENT... replaces suspended components.
restart() {
	local names="$*" ids out
	[ "$1" != kluster-network ] || systemctl restart kluster-network || exit
	mapfile -t ids < <(crictl ps --all --quiet --label io.kubernetes.pod.namespace=kube-system --name "^(${names// /|})\$")
	((${#ids[@]} > 0)) || return 0
	# The kubelet backs off if it sees an exited container, but not if the container has vanished. So it
	# is suspended meanwhile, unless it serves the CRI itself.
	kubelet=$(systemctl show --value --property MainPID kubelet)
	if [ "$kubelet" != 0 ] && ! grep -sq dockershim /etc/crictl.yaml; then
		trap 'kill -CONT $kubelet' EXIT
		kill -STOP "$kubelet"
	fi
	out=$(crictl --timeout 30s rm --force "${ids[@]}" 2>&1) || [[ $out = *"not found"* ]] || fail "$(tail -n 1 <<<"$out")"
}

has_cgroup() { for uid; do ! cgroup_of "$uid" >/dev/null || return 0; done; false; }
# A kubelet never releases a pod whose CSI driver is gone, so that wait is limited.
released() { kill_pods "$@" && { ((SECONDS > 10)) || ! has_cgroup "$@"; }; }
no_dirs() { for uid; do [ ! -d "/var/lib/kubelet/pods/$uid" ] || return; done; }

# release "UID..." DIR... waits for the kubelet to release killed pods, and removes volume directories.
release() {
	local uids
	read -ra uids <<<"$1"
	[ -z "$1" ] || await released "${uids[@]}"
	rm -rf --one-file-system -- $releasing "${@:2}"
}

remove_sandboxes() {
	crictl pods --output json | jq -r '.items[] | select(.metadata.uid | IN($ARGS.positional[])) | .id' --args "$@" | xargs -r crictl --timeout 30s rmp --force
}

# discard UID... begins to make the kubelet treat released pods as new. It drops their final status
# during its next housekeeping, which also removes unknown pod directories. Old containers would count
# as restarts, and it caches them for a second.
discard() {
	[ $# != 0 ] || return 0
	mkdir -p /var/lib/kubelet/pods/kluster-reset
	exec 5>/run/kluster-discard.lock && flock --shared 5
	{
		remove_sandboxes "$@"
		sleep 1.2
	} </dev/null &>/dev/null &
	exec 5>&-
}

# forget "UID..." waits until killed pods can start again.
forget() {
	local uids uid late=()
	read -ra uids <<<"$1"
	for uid in "${uids[@]}"; do [ ! -f "$releasing/$uid" ] || late+=("$uid"); done
	((${#late[@]} == 0)) || await released "${late[@]}"
	discard "${late[@]}"
	flock /run/kluster-discard.lock true
	await no_dirs kluster-reset "${uids[@]}"
	for uid in "${uids[@]}"; do rm -rf /var/log/pods/*_"$uid" "${releasing:?}/$uid"; done
	limit_pids max "${uids[@]}"
}

# lock makes a hard reset wait for the scripts of a killed one, which run to their end.
lock() { exec 9>/run/kluster-reset.lock && flock 9; }

# stage_etcd MEMBERS TOKEN unpacks the etcd snapshot on stdin next to the current data.
stage_etcd() {
	lock
	local dir out
	dir=$(etcd_flag data-dir) && rm -rf "$dir/restored" && umask 077 && cat >"$dir/snapshot.db" || exit
	out=$(etcdutl_restore "$dir/snapshot.db" --data-dir "$dir/restored" --name "$(etcd_flag name)" \
		--initial-advertise-peer-urls "$(etcd_flag initial-advertise-peer-urls)" --initial-cluster "$1" --initial-cluster-token "$2" 2>&1) ||
		fail "$(tail -n 1 <<<"$out")"
}

# swap_etcd [PEER] restarts the control plane on the staged data, after the member at PEER is up.
# Restarting the kubelet clears its back-off, so that it starts the containers at once.
swap_etcd() {
	lock
	local dir pid
	dir=$(etcd_flag data-dir) && [ -d "$dir/restored/member" ] || fail "no etcd data is staged"
	trap 'systemctl start kubelet' EXIT
	systemctl kill --signal KILL kubelet
	systemctl stop kubelet
	for pid in $(own_pids "etcd|kube-apiserver|$controllers"); do
		if grep -sqE 'pod[0-9a-f]{32}' "/proc/$pid/cgroup" && kill -KILL "$pid"; then
			while [ -d "/proc/$pid" ] && ((SECONDS < 20)); do sleep 0.01; done
		fi
	done
	# A starting kubelet waits for seconds on each container that is only half removed.
	local killed=("$releasing"/*)
	[ ! -f "${killed[0]}" ] || remove_sandboxes "${killed[@]##*/}" &>/dev/null
	rm -rf "$dir/member" && mv "$dir/restored/member" "$dir/member" && rm -rf "$dir/restored" || exit
	[ -z "${1-}" ] || timeout 30 kluster-node await tls "$1" >/dev/null 2>&1 || true
}

control_plane_up() {
	api_up || fail "kube-apiserver is not ready"
	for at in kube-controller-manager:10257 kube-scheduler:10259; do
		[ ! -f "$manifests/${at%:*}.yaml" ] || curl -sfk --noproxy '*' --max-time 2 -o /dev/null "https://127.0.0.1:${at#*:}/healthz" || fail "${at%:*} is not up"
	done
}

"$@"
