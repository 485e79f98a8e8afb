# Moves the node's directory $2, which must not contain files, to the file system of directory $1.
set -eu
if [ -L "$2" ] || mountpoint -q "$2"; then
  exit
fi
mkdir -p "$1$2"
if [ -e "$2" ]; then
  find "$2" -depth -type d -empty -delete
fi
ln -sT "$1$2" "$2"
