package clusterconfig

import (
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"strings"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Registries holds the resolved registry settings.
type Registries struct {
	// Local is nil if the local registry is disabled.
	Local  *LocalRegistry
	Caches []Cache
	// Mirrors are sorted by registry name.
	Mirrors []nodespec.Mirror
	// Credentials is the sorted list of registries whose credentials are passed to the nodes.
	Credentials []string
}

// These types are aliases of the configuration file's types, because they need no conversion.
type (
	// LocalRegistry is the registry on the host. A HostPort of 0 means the default port.
	LocalRegistry = v1alpha1.LocalRegistry
	// Cache is a pull-through cache. An empty URL means the registry's default URL.
	Cache = v1alpha1.Cache
	// Proxy is the nodes' HTTP proxy. The cluster's own addresses are added to NO_PROXY later.
	Proxy = v1alpha1.Proxy
)

// registryPattern matches the registry part of an image reference.
var registryPattern = regexp.MustCompile(`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?(:[0-9]{1,5})?$`)

func resolveRegistries(w *rawConfig, c *Cluster, p *problems) {
	c.Registries.Local = w.Registries.Local
	if local := w.Registries.Local; local != nil && (local.HostPort < 0 || local.HostPort > 65535) {
		p.add("registries.local.hostPort", "omit it to use the default port", "must be from 1 to 65535, not %d", local.HostPort)
	}
	first := map[string]string{}
	for i, cache := range w.Registries.Caches {
		field := item("registries.caches", i)
		cache.URL = strings.TrimSuffix(cache.URL, "/")
		complaint, hint := checkRegistry(cache.Registry, "cache")
		if complaint == "" && cache.URL != "" {
			complaint, hint = checkURL(cache.URL)
		}
		switch was, twice := first[cache.Registry]; {
		case complaint != "":
			p.add(field, hint, "%s", complaint)
		case twice:
			p.add(field, "remove one of them", "%s already has a cache, set by %s", cache.Registry, p.displayName(was))
		}
		first[cache.Registry] = field
		c.Registries.Caches = append(c.Registries.Caches, cache)
	}
	c.Registries.Mirrors = mirrors(w, p)
	c.Registries.Credentials = credentials(w, p)
}

// checkRegistry validates the name of a registry to cache or mirror.
func checkRegistry(name, what string) (complaint, hint string) {
	const form = "use a name such as docker.io or registry.example:5000"
	host, _, err := net.SplitHostPort(name)
	if err != nil {
		host = name
	}
	addr, _ := netip.ParseAddr(host)
	switch {
	case name == "":
		return "registry name is required", form
	case !registryPattern.MatchString(name), !strings.ContainsAny(name, ".:"):
		return quote(name) + " is not a valid registry name", form
	case host == "localhost", addr.IsLoopback():
		return quote(name) + " is a loopback address and cannot have a " + what, "remove the entry; the local registry works without one"
	case name == "registry-1.docker.io", name == "index.docker.io":
		return "Docker Hub image names do not start with " + name, "did you mean \"docker.io\"?"
	}
	return "", ""
}

// checkURL validates a registry URL.
func checkURL(text string) (complaint, hint string) {
	u, err := url.Parse(text)
	switch {
	case err != nil, u.Scheme != "http" && u.Scheme != "https", u.Host == "":
		return "invalid registry URL", "use a URL such as https://registry.example:5000"
	case u.User != nil:
		return "the URL must not contain credentials: anyone who can read the cluster's configuration would see them", "log in to the registry on the host instead; the cache uses those credentials"
	case u.Path != "" || u.RawQuery != "" || u.Fragment != "":
		return "the URL must not have a path, query or fragment", "use " + u.Scheme + "://" + u.Host
	}
	return "", ""
}

// cachesFromFlags replaces the file's caches with flags of the form REGISTRY or REGISTRY=URL.
func (w *rawConfig) cachesFromFlags(texts []string, p *problems) {
	w.Registries.Caches = nil
	for i, text := range texts {
		registry, at, _ := strings.Cut(text, "=")
		w.Registries.Caches = append(w.Registries.Caches, Cache{Registry: registry, URL: at})
		p.given(item("registries.caches", i), "--cache "+text)
	}
}

// CheckCaches parses and validates pull-through cache flags. Errors are of type *Invalid.
func CheckCaches(texts []string) ([]Cache, error) {
	p, c, w := &problems{}, Cluster{}, rawConfig{}
	w.cachesFromFlags(texts, p)
	resolveRegistries(&w, &c, p)
	return c.Registries.Caches, p.err()
}

// checkProxy validates the proxy settings. A nil spec is valid: nodes then use the host's proxy.
func checkProxy(spec *Proxy, p *problems) {
	if spec == nil {
		return
	}
	for field, text := range map[string]string{"proxy.http": spec.HTTP, "proxy.https": spec.HTTPS} {
		u, err := url.Parse(text)
		switch {
		case text == "":
		case err != nil, u.Host == "", u.Scheme != "http" && u.Scheme != "https": // don't print the URL, which may contain a password
			p.add(field, "use a URL such as http://proxy.example:3128", "must be an http or https URL")
		case strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "":
			p.add(field, "use a URL such as http://proxy.example:3128", "the URL must not have a path, query or fragment")
		}
	}
	for i, host := range spec.No {
		if host == "" || strings.ContainsAny(host, ", \t\n") {
			p.add(item("proxy.no", i), "use a separate list item for each", "%q must be a single host, domain, IP address or subnet", shorten(host))
		}
	}
}
