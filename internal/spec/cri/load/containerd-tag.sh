# shellcheck shell=sh
# Points the name $2 at the image with the ID $1. containerd finds an image only by a name, and one from a snapshot
# lacks the name that is its ID. The first call adds that, while $2 still names the image.
set -e
[ -n "$(ctr -n k8s.io images list --quiet "name==\"$1\"")" ] || ctr -n k8s.io images tag --local "$2" "$1"
ctr -n k8s.io images tag --local --force "$1" "$2"
