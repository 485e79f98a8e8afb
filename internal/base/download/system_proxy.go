package download

import (
	"context"
	"net"
	"os/exec"
	"strings"
)

// isOfDesktopVM reports whether a proxy's host exists only inside Docker Desktop's VM. That proxy
// forwards to the one in the system settings.
func isOfDesktopVM(host string) bool { return strings.HasSuffix(host, ".docker.internal") }

// systemProxy returns the proxies in the system settings of macOS, keyed like Client.Proxies. Other
// systems have no scutil.
func systemProxy(ctx context.Context) map[string]string {
	out, _ := exec.CommandContext(ctx, "scutil", "--proxy").Output()
	settings := map[string]string{}
	for line := range strings.Lines(string(out)) {
		// Deeper lines are the settings of single network interfaces.
		if name, value, ok := strings.Cut(strings.TrimPrefix(line, "  "), " : "); ok {
			settings[name] = strings.TrimSpace(value)
		}
	}
	env := map[string]string{}
	for _, scheme := range []string{"HTTP", "HTTPS"} {
		if settings[scheme+"Enable"] == "1" {
			env[scheme+"_PROXY"] = "http://" + net.JoinHostPort(settings[scheme+"Proxy"], settings[scheme+"Port"])
		}
	}
	return env
}
