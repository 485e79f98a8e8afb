#!/usr/bin/env bash
# ha.sh runs in the VM. It checks that three control-plane nodes on cgroup v2 pass the smoke suite,
# and keep serving when one of them is killed.
set -euo pipefail

victim=kluster-control-plane-1

# ready STATUS waits until the victim's Ready condition has that status.
ready() { retry kubectl wait node "$victim" --for=condition=Ready="$1" --timeout=1m; }

kluster delete --all
timed "bundle load" kluster bundle load /mnt/bundle.tar
timed create kluster create --nodes 3 --wait 40m
kubectl get nodes -o wide
[[ $(kluster exec "$victim" -- stat -fc %T /sys/fs/cgroup) == cgroup2fs ]]
# Parallel specs starve the API servers of an emulated CPU, and the load balancer then drops their connections.
timed smoke kluster e2e run --suite smoke --procs 1 --cluster kluster --report-dir "$(mktemp -d)"

app
kluster load vm/app:1
kluster fault kill "$victim" --for 1h --detach
timed "node NotReady" ready Unknown
timed "a Deployment on two control planes" serve
timed "reach the Service by name" reach
kluster fault clear --all
timed "node Ready again" ready True
retry kluster exec "$victim" -- curl -fsSk https://127.0.0.1:6443/readyz
timed delete kluster delete
[[ -z $(docker ps --all --quiet) ]]
