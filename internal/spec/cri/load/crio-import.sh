# Streams the image layers on stdin into CRI-O's store, and imports the rest as an OCI
# layout. The lock serializes imports, so leftovers from a killed one can be removed.
set -e
base=/var/lib/containers/kluster-load
exec 9< /var/lib/containers
flock 9
rm -rf "$base"
mkdir -p "$base/tmp"
trap 'rm -rf "$base"' EXIT
TMPDIR=$base/tmp kluster-images - "$base/layout"
