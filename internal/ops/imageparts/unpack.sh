# Unpacks a node image layer from the tar stream on stdin into $1.new, replacing the leftovers of
# an earlier attempt.
set -eu
rm -rf "$1.new"
mkdir -p "$1.new"
# Sync every 16 MB, so that etcd's writes do not queue behind a large backlog.
tar --extract --directory "$1.new" --preserve-permissions --same-owner --numeric-owner --xattrs --xattrs-include='*' \
  --checkpoint=1600 --checkpoint-action=exec="sync --file-system '$1.new'"
cat > /dev/null # consume the padding after the archive
