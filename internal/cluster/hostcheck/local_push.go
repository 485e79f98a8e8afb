package hostcheck

import (
	"fmt"
	"slices"

	"github.com/kluster-project/kluster/provider"
)

// LocalPush returns what to change so that the engine can push to a registry without TLS at an address such as
// "localhost:5001". It returns "" if a push works.
func LocalPush(host provider.Host, address string) string {
	if !host.LoopbackNeedsTLS || slices.Contains(host.InsecureRegistries, address) {
		return ""
	}
	return fmt.Sprintf("pushing to %s needs %[1]q in the insecure-registries of Docker's daemon.json; "+
		"add it, and restart Docker", address)
}
