# Links a layer of another node image into the node. The layer is unpacked in $1. It provides
# the directory $2, and its other entries are symlinks into that directory. Existing files in the
# node are kept.
set -eu
link() { # TARGET NAME
  if [ ! -e "$2" ]; then
    mkdir -p "$(dirname "$2")"
    ln -sfn "$1" "$2.new"
    mv -T "$2.new" "$2"
  fi
}
link "$1$2" "$2"
find "$1" -path "$1$2" -prune -o -type l -print | while read -r name; do
  link "$1$(readlink "$name")" "${name#"$1"}"
done
