#!/usr/bin/env bash
# cluster.sh NODES creates the cluster "kluster" unless it exists. KLUSTER is the kluster binary. A
# partially created cluster is replaced.
set -euo pipefail

kluster=${KLUSTER:-bin/kluster}
clusters=$("$kluster" get clusters)
status=$(awk '$1 == "kluster" {print $2}' <<<"$clusters")
case $status in
'' | creating | incomplete)
	"$kluster" build node-image # rebuild, because Docker may have an image with older in-node binaries
	"$kluster" create --name kluster --nodes "$1"
	;;
*)
	echo "cluster kluster already exists ($status); to recreate it, first run: $kluster delete kluster" >&2
	;;
esac
