# Puts links to the unpacked layers ($2 and later arguments) in place of the node's own symlinks.
# The original symlinks are saved in directory $1, unless an earlier run already saved them.
set -eu
before=$1
shift
if [ ! -e "$before" ]; then
  rm -rf "$before.new"
  mkdir -p "$before.new"
  for layer; do
    find "$layer" -type l | while read -r name; do
      own=${name#"$layer"}
      if [ -e "$own" ]; then
        mkdir -p "$before.new$(dirname "$own")"
        cp --archive "$own" "$before.new$own"
      fi
    done
  done
  mv -T "$before.new" "$before"
fi
for layer; do
  find "$layer" -type l | while read -r name; do
    own=${name#"$layer"}
    ln -sfn "$layer$(readlink "$name")" "$own.new"
    mv -T "$own.new" "$own"
  done
done
