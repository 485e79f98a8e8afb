package create

import (
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/http/httpproxy"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/ops/registry"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// nodeEnv returns a node's environment variables: the proxy settings and the user's variables. It
// adds the cluster's own addresses to NO_PROXY.
func nodeEnv(b *provision.Placed, host provider.Host, n clusterconfig.Node) map[string]string {
	env := map[string]string{}
	for k, v := range proxyEnv(b.Cfg, host) {
		env[k], env[strings.ToLower(k)] = v, v
	}
	if len(env) > 0 {
		no := noProxy(b, env["NO_PROXY"])
		env["NO_PROXY"], env["no_proxy"] = no, no
	}
	if n.Role == nodespec.RoleControlPlane {
		env["KUBECONFIG"] = cluster.AdminConf // for kubectl in the node
	}
	maps.Copy(env, n.Env)
	return env
}

// proxyEnv returns the proxy variables from the configuration, or else the host's.
func proxyEnv(cfg *clusterconfig.Cluster, host provider.Host) map[string]string {
	if cfg.Proxy == nil {
		return host.ProxyEnv
	}
	env := map[string]string{"HTTP_PROXY": cfg.Proxy.HTTP, "HTTPS_PROXY": cfg.Proxy.HTTPS}
	maps.DeleteFunc(env, func(_, v string) bool { return v == "" })
	if len(env) > 0 && len(cfg.Proxy.No) > 0 {
		env["NO_PROXY"] = strings.Join(cfg.Proxy.No, ",")
	}
	return env
}

// warnOfProxies warns about proxies on a loopback address, which nodes cannot reach.
func warnOfProxies(b *provision.Batch, host provider.Host) {
	for _, name := range slices.Sorted(maps.Keys(proxyEnv(b.Cfg, host))) {
		u := parseProxy(proxyEnv(b.Cfg, host)[name])
		if u == nil || name == "NO_PROXY" {
			continue
		}
		addr, err := netip.ParseAddr(u.Hostname())
		if u.Hostname() == "localhost" || err == nil && addr.IsLoopback() {
			b.Note(fmt.Sprintf("%s is %s, a loopback address that nodes cannot reach, so image pulls will fail; set proxy in the configuration to a reachable address", name, u.Redacted()))
		}
	}
}

// parseProxy reads a proxy as Go's HTTP client does, which needs no scheme. It returns nil for an invalid one.
func parseProxy(value string) *url.URL {
	config := httpproxy.Config{HTTPProxy: value}
	proxy, _ := config.ProxyFunc()(&url.URL{Scheme: "http", Host: "registry.example"})
	return proxy
}

func noProxy(b *provision.Placed, given string) string {
	var all []string
	if given != "" {
		all = strings.Split(given, ",")
	}
	all = append(all, xslices.Map(slices.Concat(b.Cfg.Networking.PodSubnets, b.Cfg.Networking.ServiceSubnets, b.Facts.Subnets), netip.Prefix.String)...)
	all = append(all, xslices.Map(b.Cfg.Nodes, func(n clusterconfig.Node) string { return n.Name })...)
	all = append(all, cluster.APIHost(b.Cfg.Name), b.Balancer(), registry.Name(b.Cfg.Name), "localhost", "127.0.0.1", "::1", nodespec.InternalDomain, ".svc", ".svc.cluster", ".svc.cluster.local")
	return strings.Join(all, ",")
}
