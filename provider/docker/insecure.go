package docker

import (
	"net"
	"slices"

	"github.com/docker/docker/api/types/system"
)

// loopbackNeedsTLS reports whether the engine's insecure registries lack the loopback addresses. Since Docker
// 29.10, the user's own list replaces them.
func loopbackNeedsTLS(info system.Info) bool {
	if info.RegistryConfig == nil {
		return false
	}
	for _, subnet := range info.RegistryConfig.InsecureRegistryCIDRs {
		if (*net.IPNet)(subnet).Contains(net.IPv4(127, 0, 0, 1)) || (*net.IPNet)(subnet).Contains(net.IPv6loopback) {
			return false
		}
	}
	return true
}

// insecureRegistries returns the registries that the engine's configuration lists by name.
func insecureRegistries(info system.Info) []string {
	if info.RegistryConfig == nil {
		return nil
	}
	var names []string
	for name, index := range info.RegistryConfig.IndexConfigs {
		if !index.Secure {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
