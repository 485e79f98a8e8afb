# Flushes the fully unpacked layer in $1.new to disk and moves it into place.
set -eu
sync --file-system "$1.new"
mv -T "$1.new" "$1"
