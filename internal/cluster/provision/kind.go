package provision

import (
	"fmt"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// ProviderID returns the spec.providerID of a node on the given host, or "" if it has none.
func (b *Batch) ProviderID(host provider.Host, node string) string {
	engine, _, _ := strings.Cut(host.Engine, " ")
	return b.Cfg.Naming.ProviderID(strings.ToLower(engine), b.Cfg.Name, node)
}

// useKindEndpoint returns the command that gives a control plane's admin.conf the server that it has
// in kind, because scripts replace that text.
func (b *Batch) useKindEndpoint(conf nodespec.Node) []string {
	host := b.Balancer()
	if len(conf.APIServers) == 1 {
		host = conf.Name
	}
	script := fmt.Sprintf("s|//%s:%d$|//%s:%d|", conf.APIHost, nodespec.APIPort, host, nodespec.APIServerPort)
	return []string{"sed", "-i", script, nodespec.AdminConf}
}
