# Functions that restart components and check them. check_KIND prints the PID of a healthy
# component. It exits with status 3 if the component has failed for good.

failed() {
  echo "$*" >&2
  exit 3
}

# answers PID BINARY COMMAND... checks that a process runs the binary, unless BINARY is empty.
answers() {
  [ -z "$2" ] || [ "/proc/$1/exe" -ef "$2" ] || { echo "the new binary is not running" >&2; return 1; }
  local out
  out=$("${@:3}" 2>&1) && echo "$1" || { tail -n 1 <<<"$out" >&2; return 1; }
}

property() { systemctl show --value --property "$2" "$1"; }
pid_unit() { property "$1" MainPID; }
logs_unit() { journalctl --no-pager --output cat --lines 20 --unit "$1"; }

restart_unit() {
  timeout 10 systemctl stop "$1" || { kill -KILL "$(pid_unit "$1" | grep -vx 0)"; systemctl stop "$1"; }
  systemctl reset-failed "$1" 2>/dev/null
  systemctl start --no-block "$1"
}

check_unit() {
  local state
  state=$(property "$1" SubState)
  [ "$state" != auto-restart ] && [ "$(property "$1" NRestarts)" = 0 ] || failed "it exited"
  [ "$state" = running ] || { echo "it has not finished starting" >&2; return 1; }
  answers "$(pid_unit "$1")" "${@:2}"
}

containers() {
  local static=(--label "io.kubernetes.pod.name=$1-$HOSTNAME")
  [ "$1" != kube-proxy ] || static=()
  crictl ps --label io.kubernetes.pod.namespace=kube-system --label "io.kubernetes.container.name=$1" "${static[@]}" "${@:2}"
}

pid_pod() { containers "$1" --quiet --state running | head -n 1 | xargs -r crictl inspect --output go-template --template '{{.info.pid}}'; }
logs_pod() { tail -n 20 "$(ls -t /var/log/pods/kube-system_"$1"-*/"$1"/*.log | head -n 1)" | sed -E 's/^\S+ std(out|err) . //'; }

# restart_pod removes the sandbox as well, so that the kubelet restarts the pod without a back-off.
# The grace period is short because kube-apiserver would wait for its watches to end.
restart_pod() {
  local all
  all=$(containers "$1" --all --output json) || return
  [ ! -e "$(next_manifest "$1")" ] || rm -f "/etc/kubernetes/manifests/$1.yaml"
  [ "$1" != etcd ] || reject_api --insert
  # These fail if the kubelet has removed the pod first.
  jq -r '.containers[].id' <<<"$all" | xargs -r crictl stop --timeout 1
  jq -r '.containers[].podSandboxId' <<<"$all" | sort -u | xargs -r crictl rmp --force
  # A static pod that appears before its predecessor is gone starts only after a back-off of 10 to 15 s.
  [ ! -e "$(next_manifest "$1")" ] || await_removal "$(jq -r '.containers[0].labels["io.kubernetes.pod.uid"]' <<<"$all")"
  use_next_manifest "$1" || return
  [ "$1" = etcd ] || return 0
  local end=$((SECONDS + 20))
  while ((SECONDS < end)) && [ -z "$(containers etcd --all --quiet)" ]; do sleep 0.1; done
  allow_api
}

next_manifest() { echo "/etc/kubernetes/manifests/.$1.next"; }
use_next_manifest() { [ ! -e "$(next_manifest "$1")" ] || mv "$(next_manifest "$1")" "/etc/kubernetes/manifests/$1.yaml"; }

# await_removal UID waits for the kubelet's last step in removing a pod: it deletes the pod's cgroup.
await_removal() {
  local root=/sys/fs/cgroup end=$((SECONDS + 10))
  [ ! -d $root/pids ] || root=$root/pids
  while sleep 0.1 && ((SECONDS < end)) && [ -n "$(find $root/kubelet* -maxdepth 3 -name "*pod$1*" 2>/dev/null)" ]; do :; done
}

# finish_restart NAME completes an interrupted restart_pod.
finish_restart() { use_next_manifest "$1" && allow_api; }

allow_api() { while reject_api --delete; do :; done; }

# reject_api resets connections to the node's API server, which does not answer while etcd is down.
# Clients then fail over at once. The kubelet would wait for that server before it starts etcd.
reject_api() {
  ip6tables --wait "$1" INPUT -p tcp --dport 6443 -j REJECT --reject-with tcp-reset
  iptables --wait "$1" INPUT -p tcp --dport 6443 -j REJECT --reject-with tcp-reset
} 2>/dev/null

check_pod() {
  local pid
  pid=$(pid_pod "$1")
  if [ -z "$pid" ]; then
    containers "$1" --state exited --output json | jq -r '.containers[].podSandboxId' |
      grep -qxFf <(crictl pods --quiet --state ready) && failed "it exited"
    echo "its container has not started" >&2
    return 1
  fi
  answers "$pid" "${@:2}"
}

# check_runtime HANDLER starts a pod sandbox in the node's network, and removes it.
check_runtime() {
  local parent out
  [ ! -e /sys/fs/cgroup/cgroup.controllers ] || parent=/probe.slice
  for _ in 1 2; do # the kubelet may remove the unknown sandbox while it starts
    cat >/run/kluster/probe.json <<JSON
{"metadata": {"name": "probe", "namespace": "kluster-probe", "uid": "probe-$SRANDOM"}, "log_directory": "/run/kluster",
 "linux": {"cgroup_parent": "$parent", "security_context": {"namespace_options": {"network": 2}}}}
JSON
    out=$(crictl runp --cancel-timeout 1h --runtime "$1" /run/kluster/probe.json 2>&1) && { remove_probes; return; }
  done
  failed "a test pod did not start: $(sed -E 's/.* desc = //; s/\\"/"/g; s/"$//' <<<"${out##*$'\n'}")"
}

remove_probes() {
  crictl pods --quiet --namespace '^kluster-probe$' | xargs -r crictl rmp --force >/dev/null 2>&1
  rm -f /run/kluster/probe.json
}

# check_plugin PATH runs the VERSION command of the CNI specification.
check_plugin() {
  local out
  out=$(CNI_COMMAND=VERSION "$1" <<<'{"cniVersion": "1.0.0"}' 2>&1) && [[ $out == *supportedVersions* ]] ||
    failed "it did not answer the CNI command VERSION${out:+: $out}"
}
