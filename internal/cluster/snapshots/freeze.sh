# Freezes the pods that have mounted one of the folders named by the arguments, prints a line, and thaws
# them when stdin ends. That also happens when kluster is killed.
if [ -d /sys/fs/cgroup/freezer ]; then
  root=/sys/fs/cgroup/freezer controller=freezer switch=freezer.state on=FROZEN off=THAWED state=freezer.state
else
  root=/sys/fs/cgroup controller= switch=cgroup.freeze on=1 off=0 state=cgroup.events
fi

pods=$(printf '%s\n' "$@" | grep -slFf - /proc/[0-9]*/mountinfo | sed 's/mountinfo$/cgroup/' | xargs -r cat 2> /dev/null |
  grep -oP "^\d+:$controller:\K/kubelet.*?pod[-_0-9a-f]{36}[^/]*" | sort -u)

# A pod may end at any time.
tell() { for pod in $pods; do echo "$1" > "$root$pod/$switch" || [ ! -d "$root$pod" ] || failed=1; done; }
frozen() { for pod in $pods; do grep -sqxE 'FROZEN|frozen 1' "$root$pod/$state" || [ ! -d "$root$pod" ] || return; done; }

trap 'tell $off' EXIT
until tell $on && frozen; do
  [ -z "$failed" ] && [ $SECONDS -lt 30 ] || { echo "pods do not freeze" >&2 && exit 1; }
  sleep 0.02
done
echo frozen
read -r -t 600
[ $? -le 128 ] || { echo "pods were thawed after ten minutes, before their volumes were copied" >&2 && exit 1; }
