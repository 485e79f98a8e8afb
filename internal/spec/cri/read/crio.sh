# Functions that locate image content in any of CRI-O's stores; see Runtime.Read.
stored() {
  for store in /var/lib/containers/storage "$snapshot_store" "$image_store"; do
    [ -e "$store/$1" ] && echo "$store/$1" && return
  done
  echo "no store has $1" >&2
  return 1
}
preloaded() { ls "$image_store/overlay-images"; }
config() { cat "$(stored "overlay-images/$1/=$(printf 'sha256:%s' "$1" | base64 -w 0)")"; }
layer() {
  id=$2
  shift 2
  for diff; do id=$(printf '%s+%s' "$id" "$diff" | sha256sum | cut -c -64); done
  stored "overlay/$id/diff"
}
