# Stores snapshots in the working directory. names/NAME describes a snapshot in one line of JSON, and
# blobs/HEX are the shared layers. A name is written after its layers and deleted before them.
set -eu
umask 077
exec 9< .

digests() { grep -o '"digest":"sha256:[0-9a-f]*' | cut -d : -f 3 | sort -u; }

contents() { [ ! -d names ] || find names -type f -exec cat {} \; -printf '\n'; }

# collect removes partial uploads and unreferenced blobs.
collect() {
  rm -rf incoming
  used=$(contents)
  [ ! -d blobs ] || comm -23 <(ls blobs) <(digests <<< "$used") | (cd blobs && xargs -r rm)
}

case $1 in
list)
  flock --shared 9
  contents
  ;;
read)
  exec cat "blobs/$2"
  ;;
put) # NAME HEX-OF-CONTENT < OCI-LAYOUT
  flock 9
  [ ! -e "names/$2" ] || { echo "a snapshot with this name was saved concurrently" >&2 && exit 1; }
  rm -rf incoming
  mkdir -p incoming names blobs
  tar -x --no-same-owner --touch -C incoming
  [ -e incoming/index.json ]
  for blob in $(digests < "incoming/blobs/sha256/$3"); do
    [ -e "blobs/$blob" ] || { sync "incoming/blobs/sha256/$blob" && mv "incoming/blobs/sha256/$blob" blobs; } || exit
  done
  sync blobs "incoming/blobs/sha256/$3"
  mv "incoming/blobs/sha256/$3" "names/$2"
  sync names
  collect
  ;;
remove) # [NAME...]; prints the remaining snapshots
  flock 9
  shift
  for name; do rm -f "names/$name"; done
  collect
  contents
  ;;
esac
