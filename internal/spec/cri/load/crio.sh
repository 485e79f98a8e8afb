# Lists the images and layers in CRI-O's store and its additional stores; see
# imagestream.ParseHeld. Layers are listed by both uncompressed and compressed digest.
root=/var/lib/containers/storage
for store in "$root" $(grep '^ *additionalimagestores' /etc/containers/storage.conf | grep -o "/[^'\"]*"); do
  cat "$store"/*-layers/layers.json 2> /dev/null |
    grep -o '"\(compressed-\)\?diff-digest":"sha256:[0-9a-f]\{64\}"' | sed 's/.*:"\(.*\)"/blob \1/'
done
df -B1 --output=avail "$root" | sed -n '2s/^ */free /p'
list=$(crictl --timeout 30s images --output json) || exit 1
# An image in a read-only store stays listed under a name that another image has taken over.
for name in $(echo "$list" | sed -n 's|^ *"\([^"@]*/[^"@]*\)",\?$|\1|p' | sort | uniq -d); do
  echo "name $name sha256:$(crictl inspecti --output go-template --template '{{.status.id}}' "$name")"
done
printf 'images\n%s\n' "$list"
