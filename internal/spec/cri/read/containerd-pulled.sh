# shellcheck shell=sh
# Lists the images that containerd has pulled. It labels their manifests, or the images if it converted them.
ctr -n k8s.io images list --quiet 'labels."io.containerd.image/converted-docker-schema1"'
{
  ctr -n k8s.io content list | awk '/containerd.io\/distribution.source/ { print "pulled", $1 }'
  ctr -n k8s.io images list
} | awk '$1 == "pulled" { pulled[$2]; next } $3 in pulled { print $1 }'
