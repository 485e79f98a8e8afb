# shellcheck shell=bash
# The parts of a reset that run in a node. The first argument names the function to call. The caller
# defines list_volumes and etcdutl_restore.
manifests=/etc/kubernetes/manifests
# Each file in this directory names work that a reset has yet to do.
todo=/var/lib/kubelet/kluster-reset
fail() { echo "$*" >&2 && exit 1; }
etcd_flag() { grep -m 1 -oP -- "--$1=\K\S+" $manifests/etcd.yaml; }
# Pod UIDs in cgroup names have underscores with the systemd driver. Static pods' UIDs have neither.
cgroups() { grep -s -m 1 -oHP "^\d+:[^:]*:.*?/kubelet.*?\Kpod$1" /proc/[0-9]*/cgroup | tr _ -; }
pids() { cut -d / -f 3; }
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
	cat <&7
	cat <&8
}

# inspect_unless_faulty DIR [CURL...] fails at once if a fault is active, which could delay inspect.
inspect_unless_faulty() {
	! compgen -G "$1/*.json" >/dev/null || fail "a fault is active"
	inspect "${@:2}"
}

read_etcd() {
	local url
	url=$(etcd_flag advertise-client-urls) && printf 'etcd ' && "$@" "${url%%,*}/v3/kv/range"
}

inspect_node() {
	printf 'conf %s\n' "$(tr -d '\n' <"$NODE_FILE")"
	cgroups '[0-9a-f]{8}[-_][-_0-9a-f]{27}' | cut -d : -f 2 | sort -u
	list_volumes || fail "cannot list the volumes"
	[ -f $manifests/etcd.yaml ] || return 0
	[ ! -d "$(etcd_flag data-dir)/restored" ] || echo half-restored
	for name in "$todo"/*; do [ ! -f "$name" ] || echo "todo ${name##*/}"; done
	for name in kube-scheduler kube-controller-manager; do
		[ ! -f "$manifests/$name.yaml" ] || grep -sqx "${name:0:15}" /proc/[0-9]*/comm || echo "down $name"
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
	for pid in $(cgroups "(${pattern// /|})" | pids); do
		read -r name <"/proc/$pid/comm" && [ "$name" != conmon ] && kill -KILL "$pid"
		found=1
	done 2>/dev/null
	return $found
}

kill_now() { [ $# = 0 ] || kill_pods "$@" || true; }

# has_cgroup UID... succeeds until the kubelet has released the pods' volumes, addresses and ports.
has_cgroup() {
	local uid root=/sys/fs/cgroup
	[ ! -d $root/pids ] || root=$root/pids
	for uid; do
		compgen -G "$root/kubelet*/*/*pod${uid//-/[-_]}*" || compgen -G "$root/kubelet*/*/*/*pod${uid//-/[-_]}*" && return
	done >/dev/null
}

await() {
	until "$@"; do
		((SECONDS < 60)) || fail "the kubelet did not clean up its pods within a minute"
		sleep 0.1
	done
}

# A kubelet never releases a pod whose CSI driver is gone, so that wait is limited.
released() { kill_pods "$@" && { ((SECONDS > 10)) || ! has_cgroup "$@"; }; }
no_dirs() { for uid; do [ ! -d "/var/lib/kubelet/pods/$uid" ] || return; done; }

# forget UID... waits until the kubelet would treat these stopped pods as new. It drops their final
# status during its next housekeeping, which also removes unknown pod directories.
forget() {
	for uid; do # old containers and logs would count as restarts
		crictl pods -q --label "io.kubernetes.pod.uid=$uid" | xargs -r crictl rmp -f >/dev/null 2>&1
		rm -rf /var/log/pods/*_"$uid"
	done
	mkdir -p /var/lib/kubelet/pods/kluster-reset
	await no_dirs kluster-reset "$@"
}

# clean "STOP..." "FORGET..." REARM DIR... stops pods and removes volume directories.
clean() {
	local stop forget
	read -ra stop <<<"$1"
	read -ra forget <<<"$2"
	# The MetalLB installer is part of the network agent, and runs once per start.
	[ "$3" = false ] || { systemctl try-restart kluster-network && rm -f $todo/_rearm; } || exit
	[ -z "$1$2" ] || await released "${stop[@]}" "${forget[@]}"
	[ -z "$2" ] || forget "${forget[@]}"
	rm -rf --one-file-system -- "${@:4}"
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
	for pid in $(cgroups '[0-9a-f]{32}' | pids); do
		if grep -sqxE 'etcd|kube-(apiserver|controller|scheduler)' "/proc/$pid/comm" && kill -KILL "$pid"; then
			while [ -d "/proc/$pid" ] && ((SECONDS < 20)); do sleep 0.01; done
		fi
	done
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
