// Package imageparts copies parts of a node image, such as a container runtime, into running nodes
// that were created from another image. It unpacks the image's layers next to the node's own files
// and creates symlinks to the new files. Running processes are not affected, and the installed
// parts survive restarts.
//
// Runtime swaps, upgrades and older kubelets need files from another node image. This package reads only the
// required layers, once for all nodes. Each node unpacks them under /var/lib/kubelet/kluster, links to the
// new files, and records them in /etc/kluster/manifest.json.
//
// Nodes run Debian 12, unlike kind's, so that existing clusters can run the binaries that a runtime swap
// installs. "nft" comes from Debian 13, because Debian 12's "nft" crashes when it lists nftables sets that a
// newer "nft", such as kube-proxy's, has created.
package imageparts
