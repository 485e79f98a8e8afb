package nodespec

// BeforeSwapDir exists while a swap changes the version of a node's runtime. It holds the files and
// symlinks that the swap has replaced, under their paths in the node.
const BeforeSwapDir = "/var/lib/kubelet/kluster/before-swap"
