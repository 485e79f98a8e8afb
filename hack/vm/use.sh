#!/usr/bin/env bash
# use.sh runs in the machine, as a user of the engine at DOCKER_HOST: a cluster of NODES nodes
# is made of IMAGE, used, restarted and deleted.
set -euo pipefail

# spent prints the process IDs of kluster's programs that run now, also in nodes, their names,
# and the hundredths of a second that each has had a processor.
spent() {
	local pid user system args
	while read -r pid _ _ _ _ _ _ _ _ _ _ _ _ user system _; do
		mapfile -d '' -t args <"/proc/$pid/cmdline" || continue
		echo "$pid ${args[0]##*/}:${args[1]:-} $((user + system))"
	done 2>/dev/null < <(grep -hs '^[0-9]* (kluster' /proc/[0-9]*/stat)
}

# watch prints their share of one processor in each ten seconds, and leaves in a file what spent
# said last.
watch() {
	spent >"$1"
	while sleep 10; do
		spent >"$1.new"
		awk 'NR == FNR {before[$1] = $3; next} {sum += $3 - before[$1]} END {print int(sum / 10)}' "$1" "$1.new"
		mv "$1.new" "$1"
	done
}

kluster delete --all # what a run that failed has left
docker image inspect "$IMAGE" >/dev/null 2>&1 || timed "docker load" docker load -q -i /mnt/node.tar
kluster doctor
watch /tmp/spent >/tmp/shares &
watcher=$!
trap 'kill "$watcher" 2>/dev/null || true' EXIT # it would keep the session open
timed create kluster create --nodes "$NODES" --wait 40m
kill "$watcher"
echo "vm: kluster's programs meanwhile, percent of one processor in each ten seconds:" $(</tmp/shares)
echo "vm: processor time of each by then, in hundredths of a second:" $(sort -k3nr /tmp/spent | cut -d " " -f 2-)
kubectl get nodes -o wide
timed "make an image" app
timed load kluster load vm/app:1
timed "a Deployment" serve
timed "its Service, by name" reach
timed restart kluster restart --timeout 20m
timed "the Service again" reach
timed delete kluster delete --all
[[ -z $(docker ps --all --quiet) ]]
