# Prints what CRI-O's store and the preloaded ones beside it have of images; see
# imageload.ParseHeld. Layers are found by digest, plain or compressed.
root=/var/lib/containers/storage
for store in "$root" $(grep '^ *additionalimagestores' /etc/containers/storage.conf | grep -o "/[^'\"]*"); do
  cat "$store"/*-layers/layers.json 2> /dev/null |
    grep -o '"\(compressed-\)\?diff-digest":"sha256:[0-9a-f]\{64\}"' | sed 's/.*:"\(.*\)"/blob \1/'
done
df -B1 --output=avail "$root" | sed -n '2s/^ */free /p'
list=$(crictl --timeout 30s images --output json) || exit 1
# An image of a read-only store is still listed by a name that another has taken.
for name in $(echo "$list" | sed -n 's|^ *"\([^"@]*/[^"@]*\)",\?$|\1|p' | sort | uniq -d); do
  echo "name $name sha256:$(crictl inspecti --output go-template --template '{{.status.id}}' "$name")"
done
printf 'images\n%s\n' "$list"
