package clusterconfig

const noFirecracker = "Firecracker is not supported; use --oci-runtime kata to run pods in microVMs"

// unsupportedHints holds hints for well-known values that kluster does not support.
var unsupportedHints = map[string]string{
	"cilium":                 "create the cluster with --cni none, and install Cilium with Helm",
	"firecracker":            noFirecracker,
	"firecracker-containerd": noFirecracker,
}
