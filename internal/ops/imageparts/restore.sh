# Puts back the symlinks saved in directory $1, if it exists.
set -eu
if [ -e "$1" ]; then
  find "$1" ! -type d | while read -r name; do
    own=${name#"$1"}
    cp --archive "$name" "$own.new"
    mv -T "$own.new" "$own"
  done
  rm -rf "$1"
fi
