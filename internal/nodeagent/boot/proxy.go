package boot

import (
	"cmp"
	"context"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// proxyFile may contain proxy credentials, so only root can read it.
const proxyFile = "/etc/systemd/system.conf.d/proxy.conf"

var proxyVariables = []string{"HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "ALL_PROXY"}

// passProxy adds the container's proxy variables, in upper and lower case, to the default
// environment of all systemd services.
func passProxy(_ context.Context, m *Machine) error {
	text := proxyConfig(m.Getenv)
	if text == "" {
		return m.remove(proxyFile)
	}
	return m.write(proxyFile, text, 0o600)
}

// proxyConfig returns the content of proxyFile, or "" if no proxy is set. It sets each variable in
// upper and lower case, because tools differ in which they read.
func proxyConfig(getenv func(string) string) string {
	var words []string
	for _, upper := range proxyVariables {
		lower := strings.ToLower(upper)
		if value := cmp.Or(getenv(upper), getenv(lower)); value != "" {
			words = append(words, encode.Systemd(upper+"="+value), encode.Systemd(lower+"="+value))
		}
	}
	if len(words) == 0 {
		return ""
	}
	return "[Manager]\nDefaultEnvironment=" + strings.Join(words, " ") + "\n"
}
