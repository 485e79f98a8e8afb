package config

const noFirecracker = "kluster has no Firecracker, see docs/limits.md; for pods in micro-VMs: --oci-runtime kata"

// unoffered are hints for well-known values that kluster lacks.
var unoffered = map[string]string{
	"calico":                 "kluster does not bring Calico, see docs/limits.md; create the cluster with --cni none and install it yourself",
	"firecracker":            noFirecracker,
	"firecracker-containerd": noFirecracker,
}
