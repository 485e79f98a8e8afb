# Functions that change binaries in a node. The caller sets these variables:
#   pending  the directory that holds the backups of an uncommitted change
#   staged   the directory of the binaries that were just copied to the node
#   units    systemd's directory for local units
#   lock     a file to lock while a change is pending

# settle rolls back a change that was never committed.
settle() {
  exec 9>"$lock" && flock 9 || return
  [ ! -e "$pending" ] || bash "$pending/rollback"
  rm -rf "$staged" "$staged.new"
}

# put OPERATION FROM PATH replaces a file atomically.
put() {
  local new=${3%/*}/.kluster-new # the kubelet ignores manifests that start with a dot
  mkdir -p "${3%/*}" && rm -f "$new" || return
  case $1 in
  keep) return ;; # only backed up
  remove) rm -f "$3"; return ;;
  write) printf %s "$2" >"$new" && { [ ! -e "$3" ] || chmod --reference="$3" "$new"; } ;;
  symlink) ln -s "$2" "$new" ;;
  link) ln "$2" "$new" ;;
  copy) cp --archive "$2" "$new" ;;
  esac && mv -T "$new" "$3"
}

# change UNDO [OPERATION FROM PATH]... edits files and prints "ready". It keeps the edits only if it
# reads "commit". If stdin is closed or silent, or the node reboots, it restores the files and runs
# the script UNDO.
change() {
  local undo=$1 word
  shift
  trap '' HUP PIPE
  exec 9>"$lock" && flock 9 && back_up "$undo" "$@" || return
  while (($#)) && put "$1" "$2" "$3"; do shift 3; done
  if (($# == 0)); then
    echo ready
    while read -r -t 60 word && [ -z "$word" ]; do :; done
  fi
  if [ "$word" = commit ]; then finish && echo committed; else bash "$pending/rollback"; fi && (($# == 0))
}

back_up() {
  rm -rf "$pending.new" && mkdir -p "$pending.new" && touch "$pending.new/paths" || return
  { declare -p pending staged units lock; declare -f; printf 'restore || exit\n%s\nfinish\n' "$1"; } >"$pending.new/rollback" || return
  for ((i = 4; i <= $#; i += 3)); do
    echo "${!i}" >>"$pending.new/paths"
    if [ -e "${!i}" ] || [ -L "${!i}" ]; then
      local to=$pending.new${!i}
      mkdir -p "${to%/*}" && { ln "${!i}" "$to" 2>/dev/null || cp --archive "${!i}" "$to"; } || return
    fi
  done
  put write "[Service]
Type=oneshot
ExecStart=flock $lock bash $pending/rollback" "$units/kluster-rollback.service" &&
    put symlink ../kluster-rollback.service "$units/multi-user.target.wants/kluster-rollback.service" &&
    mv -T "$pending.new" "$pending"
}

restore() {
  local path
  while read -r path; do
    if [ -e "$pending$path" ] || [ -L "$pending$path" ]; then put copy "$pending$path" "$path"; else put remove - "$path"; fi || return
  done < <(tac "$pending/paths")
}

finish() {
  rm -rf "$pending.new" && mv -T "$pending" "$pending.new" &&
    rm -rf "$pending.new" "$staged" "$units"/{,multi-user.target.wants/}kluster-rollback.service
}

# signal SIGNAL FILE signals the processes that run a binary, and fails if there are none.
signal() {
  local exe found=false
  for exe in /proc/[0-9]*/exe; do
    if [ "$exe" -ef "$2" ]; then kill "-$1" "${exe//[^0-9]/}" 2>/dev/null && found=true; fi
  done
  $found
}

# stop_debugger FILE gives Delve time to remove its breakpoints and detach.
stop_debugger() {
  signal TERM "$1" || return 0
  for _ in {1..100}; do
    signal 0 "$1" || return 0
    sleep 0.1
  done
  signal KILL "$1"
}

# missing_libraries FILE LOADER prints what a dynamically linked binary cannot find.
missing_libraries() {
  if [ -e "$2" ]; then ldd "$1" 2>&1 | sed -n "/not found/ { s|^\s*||; s|$staged/||g; p }"; else echo "$2 => not found"; fi
}
