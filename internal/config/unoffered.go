package config

const noFirecracker = "kluster has no Firecracker (docs/limits.md says why); for pods in micro-VMs: --oci-runtime kata"

// unoffered are hints for well-known values that kluster lacks.
var unoffered = map[string]string{
	"calico":                 "kluster does not bring Calico (docs/limits.md says why); create the cluster with --cni none and install it yourself",
	"firecracker":            noFirecracker,
	"firecracker-containerd": noFirecracker,
}
