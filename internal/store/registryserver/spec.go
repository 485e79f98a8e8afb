package registryserver

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// DefaultPort is the local registry's port on the host and on nodes. The usual registry port, 5000,
// is often taken, for example by AirPlay on macOS.
const DefaultPort = 5001

// Component is the name of the registry binary in a node image's component list.
const Component = "registry"

const (
	// LocalName is the name of the local registry's container. The names of cache containers start
	// with cachePrefix.
	LocalName   = "kluster-registry"
	cachePrefix = "kluster-cache-"
	// port is the port that a registry listens on inside its container.
	port = 5000
)

// Label marks a container as a kluster registry. Its value is the Spec as JSON.
const Label = "io.kluster.registry.spec"

// Spec describes the local registry or a pull-through cache.
type Spec struct {
	// Upstream is the cached registry as it appears in image names ("docker.io",
	// "registry.example:5000"). It is empty for the local registry.
	Upstream string `json:"upstream,omitempty"`
	// URL is the address from which a cache pulls.
	URL string `json:"url,omitempty"`
	// HostPort is the local registry's port on the host.
	HostPort int `json:"hostPort,omitempty"`
}

// Local returns the Spec of the local registry. Port 0 selects DefaultPort.
func Local(port int) Spec { return Spec{HostPort: cmp.Or(port, DefaultPort)} }

// upstreams holds the URLs of registries whose API host differs from the host in image names.
var upstreams = map[string]string{"docker.io": "https://registry-1.docker.io"}

// Cache returns the Spec of a cache for upstream. An empty url selects the upstream's default URL.
func Cache(upstream, url string) Spec {
	return Spec{Upstream: upstream, URL: cmp.Or(url, upstreams[upstream], "https://"+upstream)}
}

// credentialsHost returns the registry host that a pull-through cache logs in to: s.Upstream, or
// the host of s.URL if the user set a custom URL.
func (s Spec) credentialsHost() string {
	if u, err := url.Parse(s.URL); err == nil && s != Cache(s.Upstream, "") {
		return u.Host
	}
	return s.Upstream
}

// IsCache reports whether s describes a pull-through cache.
func (s Spec) IsCache() bool { return s.Upstream != "" }

// Name returns the name of the registry's container.
func (s Spec) Name() string {
	if !s.IsCache() {
		return LocalName
	}
	return cachePrefix + s.label()
}

// label returns the upstream in a form that is valid in container and host names.
func (s Spec) label() string { return strings.ReplaceAll(s.Upstream, ":", "-") }

// host returns the registry's host name on cluster networks.
func (s Spec) host() string {
	if !s.IsCache() {
		return "registry" + nodespec.InternalDomain
	}
	return s.label() + ".cache" + nodespec.InternalDomain
}

// Endpoint returns the registry's URL for nodes and pods.
func (s Spec) Endpoint() string { return "http://" + s.HostPortInCluster() }

// HostPortInCluster returns the registry's plain HTTP address on cluster networks.
func (s Spec) HostPortInCluster() string { return net.JoinHostPort(s.host(), strconv.Itoa(port)) }

// Address returns the local registry's prefix in image names ("localhost:5001"), which is the same
// on the host and on nodes. It returns "" for a cache.
func (s Spec) Address() string {
	if s.IsCache() {
		return ""
	}
	return "localhost:" + strconv.Itoa(s.HostPort)
}

func (s Spec) String() string {
	if s.IsCache() {
		return fmt.Sprintf("cache of %s (%s)", s.Upstream, s.URL)
	}
	return "local registry at " + s.Address()
}

// specOf parses the Spec from a container's label.
func specOf(n provider.Node) (Spec, error) {
	var s Spec
	if err := json.Unmarshal([]byte(n.Labels[Label]), &s); err != nil {
		return s, fmt.Errorf("reading label %s of %s: %w", Label, n.Name, err)
	}
	return s, nil
}
