package clusterconfig

const noFirecracker = "Firecracker is not supported, see docs/limits.md; use --oci-runtime kata to run pods in microVMs"

// unsupportedHints holds hints for well-known values that kluster does not support.
var unsupportedHints = map[string]string{
	"calico":                 "Calico is not bundled, see docs/limits.md; create the cluster with --cni none and install it yourself",
	"firecracker":            noFirecracker,
	"firecracker-containerd": noFirecracker,
}
