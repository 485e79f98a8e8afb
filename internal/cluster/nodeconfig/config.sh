# shellcheck shell=bash
# Saves, compares and repairs kluster's part of a node. The caller sets CONFIG_STORE, which has one
# directory for each saved copy.

# config_files ROOT ACTION... runs find on the configuration files. Credentials are left out, because
# they are renewed: certificates, kubeconfigs and Calico's token. So are registry mirrors, which stay
# like the images that they serve.
config_files() (
	shopt -s nullglob
	cd "$1" || exit
	local path units=()
	for path in {etc,run,usr/lib}/systemd/system/[kcd]*.service* etc/systemd/system/multi-user.target.wants/*; do
		case ${path##*/} in
		kubelet.* | containerd.* | crio.* | docker.* | cri-docker.* | kluster-network.* | kluster-api-proxy.* | kluster-mirrors.* | kluster-devices.*) units+=("$path") ;;
		esac
	done
	exec find etc/kubernetes/{manifests,kubelet.conf.d} var/lib/kubelet/{config.yaml,instance-config.yaml,kubeadm-flags.env} \
		etc/default/{kubelet,cri-docker} etc/{containerd,crio,containers,docker,crictl.yaml} etc/cni/net.d/*.{conf,conflist,json} "${units[@]}" \
		-xdev \( -name certs.d -o -name registries.conf.d \) -prune -o \( -type f -o -type l \) \( "${@:2}" \) 2>/dev/null
)

# index_files ROOT ID prints the checksum or the link target of each file.
index_files() {
	echo "begin-files $2"
	config_files "$1" -type l -printf 'link %l\t%p\n' -o -exec cksum {} +
	echo end-files
}

index_copy() {
	{ index_files "$1/root" "${1##*/}" && { [ ! -f "$1/swaps" ] || cat "$1/swaps"; }; } >"$1/index.new" && mv "$1/index.new" "$1/index"
}
# save_config ID
save_config() {
	local copy=$CONFIG_STORE/$1
	umask 077
	mkdir -p "$copy/root" && cd / || return
	config_files / -print0 | xargs -0 -r cp --archive --parents -t "$copy/root" && index_copy "$copy"
}

# keep_config PATH... puts the current files into all saved copies.
keep_config() {
	local index
	for index in "$CONFIG_STORE"/*/index; do
		[ ! -f "$index" ] || { cp --archive --parents -t "${index%/*}/root" -- "$@" && index_copy "${index%/*}"; } || return
	done
}

# follow_swap ID LINE PATH... gives a saved copy the current files, and records the swap.
follow_swap() {
	local copy=$CONFIG_STORE/$1 path
	for path in "${@:3}"; do
		rm -f -- "$copy/root$path"
		[[ ! -e $path && ! -L $path ]] || cp --archive --parents -t "$copy/root" -- "$path" || return
	done
	echo "$2" >>"$copy/swaps" && index_copy "$copy"
}

# find_units sets "needed" to the units that run in a working node, and "stopped" to those that are
# inactive or suspended. It starts no process, because every lease of a pool waits for it.
find_units() {
	local file unit state parent cgroups suspended frozen conf
	needed=(kluster-api-proxy.service kluster-network.service kubelet.service) stopped=()
	for file in /etc/systemd/system/{multi-user.target.wants/{containerd,crio,docker,cri-docker,kluster-mirrors}.service,sockets.target.wants/kluster-registry@*}; do
		[ ! -L "$file" ] || needed+=("${file##*/}")
	done
	[ ! -f /etc/kluster/devices.json ] || needed+=(kluster-devices.service)
	[ ! -f /etc/keepalived/keepalived.conf ] || needed+=(keepalived.service)

	for file in /proc/[0-9]*; do
		read -r _ _ state parent _ <"$file/stat" && [ "$state $parent" = "T 1" ] && mapfile -t cgroups <"$file/cgroup" && suspended+="${cgroups[*]} "
	done 2>/dev/null
	read -rd '' conf </etc/kluster/node.json
	for unit in "${needed[@]}"; do
		frozen=0
		for file in /sys/fs/cgroup/{system,runtime}.slice/"$unit"/cgroup.freeze; do [ ! -f "$file" ] || read -r frozen <"$file"; done
		if [ -L "/run/systemd/units/invocation:$unit" ]; then
			[[ $frozen = 0 && $suspended != *"/$unit "* ]]
		else # with another pod network, the network agent exits when its work is done
			[[ $unit = kluster-network.service && ! $conf =~ \"cni\":\ *\"default\" ]]
		fi || stopped+=("$unit")
	done
}

inspect_config() {
	local unit file lines
	find_units
	for unit in "${stopped[@]}"; do echo "stopped-unit $unit"; done
	index_files / -
	for file in "$CONFIG_STORE"/*/index; do
		[ ! -f "$file" ] || { mapfile lines <"$file" && printf %s "${lines[@]}"; }
	done
}

# restore_file ROOT PATH is atomic. The kubelet ignores a manifest whose name starts with a dot.
restore_file() {
	[ -e "$1$2" ] || [ -L "$1$2" ] || { rm -f -- "$2"; return; }
	mkdir -p "${2%/*}" && cp --archive --remove-destination "$1$2" "${2%/*}/.kluster-new" && mv -T "${2%/*}/.kluster-new" "$2"
}

# repair_config ID PATH... restores files and restarts all units. That also clears what the kubelet
# concluded while its runtime was down.
repair_config() {
	local path unit
	for path in "${@:2}"; do restore_file "$CONFIG_STORE/$1/root" "$path" || return; done
	[ $# = 1 ] || systemctl daemon-reload || return
	find_units
	for unit in "${stopped[@]}"; do
		systemctl thaw "$unit"
		systemctl kill --signal CONT "$unit"
	done 2>/dev/null
	systemctl reset-failed "${needed[@]}" 2>/dev/null
	systemctl restart "${needed[@]}" || return
	await_kubelet
}

# await_kubelet waits, because systemd counts the kubelet as active before it has read its
# configuration. The wait is limited, because its health port may be turned off.
await_kubelet() {
	local end=$((SECONDS + 30))
	until curl -sf --noproxy '*' --max-time 2 -o /dev/null http://localhost:10248/healthz || ((SECONDS > end)); do
		if [ "$(systemctl show --value --property NRestarts kubelet)" -ge 2 ]; then
			echo "kubelet.service keeps exiting" >&2
			return 1
		fi
		sleep 0.1
	done
}
