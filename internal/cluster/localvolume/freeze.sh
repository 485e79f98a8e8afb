# Freezes the pods that mount any of the directories given as arguments, prints a line, and thaws
# the pods when stdin is closed. Killing kluster also closes stdin.
if [ -d /sys/fs/cgroup/freezer ]; then
  root=/sys/fs/cgroup/freezer controller=freezer switch=freezer.state on=FROZEN off=THAWED state=freezer.state
else
  root=/sys/fs/cgroup controller= switch=cgroup.freeze on=1 off=0 state=cgroup.events
fi

pods=$(printf '%s\n' "$@" | grep -slFf - /proc/[0-9]*/mountinfo | sed 's/mountinfo$/cgroup/' | xargs -r cat 2> /dev/null |
  grep -oP "^\d+:$controller:.*?\K/kubelet.*?pod[-_0-9a-f]{36}[^/]*" | sort -u)

# A pod may exit at any time, so a missing cgroup is not an error.
set_state() { for pod in $pods; do echo "$1" > "$root$pod/$switch" || [ ! -d "$root$pod" ] || failed=1; done; }
frozen() { for pod in $pods; do grep -sqxE 'FROZEN|frozen 1' "$root$pod/$state" || [ ! -d "$root$pod" ] || return; done; }

trap 'set_state $off' EXIT
until set_state $on && frozen; do
  [ -z "$failed" ] && [ $SECONDS -lt 30 ] || { echo "failed to freeze pods" >&2 && exit 1; }
  sleep 0.02
done
echo frozen
read -r -t 600
[ $? -le 128 ] || { echo "timed out after 10m copying volumes; the pods were thawed" >&2 && exit 1; }
