# Turns the working directory into an image store for RUNTIME, with the preloaded images and the OCI
# layout on stdin. If several creates need the same store, the first fills it and the others wait.
# usage: RUNTIME FILL-SCRIPT MARK
set -eu
exec 9< .
flock 9
[ ! -e "$3" ] || exec cat > /dev/null
find . -mindepth 1 -delete
kluster-node store "$1" || { echo "the node image may be too old to support snapshots; rebuild it with: kluster build node-image" >&2 && exit 1; }
tar -x --touch -C /images
sh -euc "$2" 9<&-
find . -maxdepth 2 -name backingFsBlockDev -delete
rm -r /images/*
sync --file-system .
touch "$3"
