package kubeadm

import (
	"slices"
	"strings"
)

// WithoutProxyLogins hides the proxies that have a login from a kubeadm command, which would copy them
// into the control plane's pods and kube-proxy's DaemonSet. env is the node's environment. kubeadm
// itself needs no proxy, because the container runtime pulls the images.
func WithoutProxyLogins(command []string, env map[string]string) []string {
	var unset []string
	for name, value := range env {
		lower := strings.ToLower(name)
		if strings.HasSuffix(lower, "_proxy") && strings.Contains(value, "@") {
			// A node's services get each variable in both cases.
			unset = append(unset, "--unset="+name, "--unset="+lower, "--unset="+strings.ToUpper(name))
		}
	}
	if len(unset) == 0 || command[0] != "kubeadm" {
		return command
	}

	slices.Sort(unset)
	return slices.Concat([]string{"env"}, slices.Compact(unset), command)
}
